package main

import (
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// call is one element of an exported history. sim/checks/history/porcupine-json.ts describes its fields.
type call struct {
	ClientId     int
	Call, Return int64
	Input        struct {
		Op, Lease               string
		Key, Value              any
		Serializable, CountOnly bool
		Revision, Limit         int
		Compare, Failure        []any
	}
	Output struct {
		Value              any
		Succeeded, Unknown bool
		Count              int
	}
}

// An entry with a lease may disappear at any time. The model removes it when a call shows that it has.
type entry struct {
	value    string
	hasLease bool
}

type store map[string]entry

var model = porcupine.NondeterministicModel{
	Partition: partition,
	Init:      func() []any { return []any{store{}} },
	Step:      func(state, input, _ any) []any { return step(maps.Clone(state.(store)), input.(call)) },
	Equal:     func(a, b any) bool { return maps.Equal(a.(store), b.(store)) },
}

// step returns the states that can follow the call. There are none if its result is impossible.
func step(s store, c call) []any {
	in, out := c.Input, c.Output
	key, _ := in.Key.(string)
	isPossible := true
	switch in.Op {
	case "read":
		isPossible = s.observe(key, out.Value)
	case "write":
		s[key] = entry{in.Value.(string), in.Lease != ""}
	case "delete":
		_, exists := s[key]
		isPossible = out.Unknown || (out.Value == 1.0 && exists) || (out.Value == 0.0 && s.observe(key, nil))
		delete(s, key)
	case "range":
		isPossible = s.observeRange(c)
	case "cas":
		values := in.Value.([]any)
		return s.transact(c, []any{[]any{key, values[0]}}, []any{[]any{"w", key, values[1]}}, nil)
	case "txn":
		if out.Unknown {
			return s.transact(c, in.Compare, in.Value.([]any), in.Failure)
		}
		// The result has the steps of the branch that ran, with the values that they read.
		return s.transact(c, in.Compare, out.Value.([]any), out.Value.([]any))
	default:
		panic("unknown operation " + in.Op)
	}
	if !isPossible {
		return nil
	}
	return []any{s}
}

// observe reports whether the key can have the value now. Nil stands for a missing key.
func (s store) observe(key string, value any) bool {
	e, exists := s[key]
	if value != nil {
		return exists && e.value == value
	}
	delete(s, key)
	return !exists || e.hasLease
}

func (s store) observeRange(c call) bool {
	pairs := c.Output.Value.([]any)
	isCut := c.Input.CountOnly || (c.Input.Limit > 0 && len(pairs) == c.Input.Limit)
	countMin, countMax := len(pairs), len(pairs)
	for _, key := range slices.Sorted(maps.Keys(s)) {
		switch {
		case !inRange(c, key):
		case len(pairs) > 0 && pairs[0].([]any)[0] == key:
			if !s.observe(key, pairs[0].([]any)[1]) {
				return false
			}
			pairs = pairs[1:]
		case len(pairs) == 0 && isCut:
			countMax++
			if !s[key].hasLease {
				countMin++
			}
		case !s.observe(key, nil):
			return false
		}
	}
	return len(pairs) == 0 && countMin <= c.Output.Count && c.Output.Count <= countMax
}

func (s store) transact(c call, compare, success, failure []any) (next []any) {
	holds := true
	for _, pair := range compare {
		key, value := pair.([]any)[0].(string), pair.([]any)[1]
		e, exists := s[key]
		if e.hasLease {
			expired := maps.Clone(s)
			delete(expired, key)
			next = append(next, expired.transact(c, compare, success, failure)...)
		}
		holds = holds && ((exists && e.value == value) || (!exists && value == nil))
	}
	if !c.Output.Unknown && holds != c.Output.Succeeded {
		return next
	}
	if !holds {
		success = failure
	}
	for _, each := range success {
		kind, key, value := each.([]any)[0], each.([]any)[1].(string), each.([]any)[2]
		switch {
		case kind == "r":
			if !c.Output.Unknown && !s.observe(key, value) {
				return next
			}
		case value == nil:
			delete(s, key)
		default:
			s[key] = entry{value: value.(string)}
		}
	}
	return append(next, s)
}

func inRange(c call, key string) bool {
	bounds := c.Input.Key.([]any)
	return bounds[0].(string) <= key && key < bounds[1].(string)
}

// partition checks each key alone, unless a call spans several.
func partition(history []porcupine.Operation) [][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, operation := range history {
		key, isSingle := operation.Input.(call).Input.Key.(string)
		if !isSingle {
			return [][]porcupine.Operation{history}
		}
		byKey[key] = append(byKey[key], operation)
	}
	return slices.Collect(maps.Values(byKey))
}
