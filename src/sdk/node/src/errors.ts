/** The one error of this package. */

export type ErrorKind =
  "invalid" | "unavailable" | "refused" | "unsupported" | "not-found" | "incomplete" | "misfit" | "cache" | "callback";

/** Why there are no values, or why they are not up to date. It never contains a secret. */
export class ConfmanError extends Error {
  override name = "ConfmanError";

  constructor(
    readonly kind: ErrorKind,
    message: string,
    /** The entry at fault, if it is known. */
    public key?: string,
  ) {
    super(message);
  }
}

/** Wraps an error of the application. Its text can quote any value, so secrets leave only its type and frames. */
export function foreign(
  kind: ErrorKind,
  what: string,
  cause: unknown,
  hasSecrets: boolean,
  key?: string,
): ConfmanError {
  const name = cause instanceof Error ? typeOf(cause) : "error";
  const text = hasSecrets ? `its text is hidden, because it may quote a secret${framesOf(cause)}` : messageOf(cause);
  return Object.assign(new ConfmanError(kind, `${what}: ${name}: ${text}`, key), hasSecrets ? {} : { cause });
}

/** A subclass inherits the name `Error`, unless it sets one. */
function typeOf(error: Error): string {
  return (error.name === "Error" && error.constructor.name) || error.name;
}

/** The stack begins with the message, whose lines can look like frames. */
export function framesOf(error: unknown): string {
  const { stack, message } = Object(error) as Record<string, unknown>;
  if (typeof stack !== "string" || typeof message !== "string") return "";
  const frames = stack.replace(message, "").match(/\n {4}at .*:\d+:\d+\)?$/gm);
  return frames?.join("") ?? "";
}

export function messageOf(error: unknown): string {
  // A host with several addresses fails with a code, and without a message.
  const { message, code } = Object(error) as Record<string, unknown>;
  return [error, message, code].find((it): it is string => typeof it === "string" && it !== "") ?? "unknown";
}

/** Runs a function of the application. Neither an exception nor a rejected promise ends the process. */
export function guarded(work: () => unknown, fail: (error: unknown) => void): void {
  new Promise((resolve) => resolve(work())).catch(fail);
}
