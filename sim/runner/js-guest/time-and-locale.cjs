'use strict';
// oxlint-disable no-extend-native, no-unused-expressions -- The script evaluates to a function that changes a realm.
(now) => {
  const RealDate = Date;
  const realParse = Date.parse;
  const hasZone = /^[\d-]+$|(Z|\bUTC?|GMT|\b[ECMP][SD]T)\b|:[\d.]+\s*[+-]\d/i;
  const parse = (text) => realParse(hasZone.test(text) ? text : text + (/\dT\d/.test(text) ? 'Z' : ' UTC'));
  const millisOf = (args) =>
    args.length === 0
      ? now()
      : args.length > 1
        ? RealDate.UTC(...args)
        : typeof args[0] === 'string'
          ? parse(args[0])
          : args[0];
  globalThis.Date = Date.prototype.constructor = new Proxy(RealDate, {
    apply: () => new RealDate(now()).toString(),
    construct: (_, args, target) => Reflect.construct(RealDate, [millisOf(args)], target),
  });
  Object.assign(RealDate, { now, parse });
  const dates = Date.prototype;
  for (const name of Object.getOwnPropertyNames(dates))
    if (/^[gs]etUTC/.test(name)) dates[name.replace('UTC', '')] = dates[name];
  dates.getTimezoneOffset = () => 0;
  dates.toDateString = function () {
    return this.toUTCString().replace(/^(\w+), (\d+) (\w+) (\S+) .*/, '$1 $3 $2 $4');
  };
  dates.toTimeString = function () {
    return this.toUTCString().replace(/.* (\S+) GMT/, '$1 GMT+0000 (Coordinated Universal Time)');
  };
  dates.toString = function () {
    return isNaN(this) ? 'Invalid Date' : this.toDateString() + ' ' + this.toTimeString();
  };
  const inUtc = ([locale = 'en-US', options]) => [locale, { timeZone: 'UTC', ...options }];
  for (const name of ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString']) {
    const real = dates[name];
    dates[name] = function (...args) {
      return real.apply(this, inUtc(args));
    };
  }
  const formats = Intl.DateTimeFormat.prototype;
  const { get: formatOf } = Object.getOwnPropertyDescriptor(formats, 'format');
  const { formatToParts } = formats;
  Object.defineProperty(formats, 'format', {
    get() {
      return (date = now()) => formatOf.call(this)(date);
    },
  });
  formats.formatToParts = function (date = now()) {
    return formatToParts.call(this, date);
  };
  const createFormat = (type, args) => new type(...inUtc(args));
  Intl.DateTimeFormat = new Proxy(Intl.DateTimeFormat, {
    construct: createFormat,
    apply: (type, _, args) => createFormat(type, args),
  });

  const withLocale = (holder, name, at) => {
    const complete = (args) => Object.assign(args, { [at]: args[at] ?? 'en-US' });
    holder[name] = new Proxy(holder[name], {
      apply: (real, self, args) => Reflect.apply(real, self, complete(args)),
      construct: (real, args, target) => Reflect.construct(real, complete(args), target),
    });
  };
  for (const { prototype } of [Number, BigInt]) withLocale(prototype, 'toLocaleString', 0);
  withLocale(String.prototype, 'localeCompare', 1);
  for (const name of 'Collator ListFormat NumberFormat PluralRules RelativeTimeFormat'.split(' '))
    withLocale(Intl, name, 0);

  if (globalThis.Temporal === undefined) return;
  const instant = () => Temporal.Instant.fromEpochMilliseconds(Math.floor(now()));
  const zoned = (zone = 'UTC') => instant().toZonedDateTimeISO(zone);
  Object.assign(Temporal.Now, {
    instant,
    timeZoneId: () => 'UTC',
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  });
  for (const name of Object.getOwnPropertyNames(Temporal))
    if (name !== 'Now') withLocale(Temporal[name].prototype, 'toLocaleString', 0);
  const { toLocaleString } = Temporal.Instant.prototype;
  Temporal.Instant.prototype.toLocaleString = function (...args) {
    return toLocaleString.apply(this, inUtc(args));
  };
};
