// Command porcupine checks the histories that `drydock sim history --format porcupine` exports, so that a checker
// by other authors also decides whether the store is linearizable. It prints a verdict for each file: Ok, Illegal,
// or Unknown if the search ran out of time.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// The search is exponential in the number of calls with an unknown outcome, so it needs a limit.
const timeout = 5 * time.Second

func check(path string) (porcupine.CheckResult, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	var calls []call
	if err := json.Unmarshal(text, &calls); err != nil {
		return "", err
	}
	var history []porcupine.Operation
	for _, c := range calls {
		isRead := c.Input.Op == "read" || c.Input.Op == "range"
		// Serializable reads and reads of past revisions may be stale. A read without a result shows nothing.
		if isRead && (c.Input.Serializable || c.Input.Revision != 0 || c.Output.Unknown) {
			continue
		}
		history = append(history, porcupine.Operation{ClientId: c.ClientId, Input: c, Call: c.Call, Return: c.Return})
	}
	return porcupine.CheckOperationsTimeout(model.ToModel(), history, timeout), nil
}

func main() {
	for _, path := range os.Args[1:] {
		verdict, err := check(path)
		if err != nil {
			fmt.Fprintf(os.Stderr, "failed to check %s: %v\n", path, err)
			os.Exit(2)
		}
		fmt.Println(verdict)
	}
}
