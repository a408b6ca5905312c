/** For how long an old secret can stay valid after a rotation: the values of `keepOld`, and their texts. */
export const GRACE = new Map([
  ["24h", "24 hours"],
  ["1h", "1 hour"],
  ["7d", "7 days"],
]);

export const GRACE_OPTIONS = [...GRACE].map(([value, text]) => [value, `For ${text}`] as const);
