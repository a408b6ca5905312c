// The part of the console that is loaded on demand.

export { TextView } from "./view";
export { violationsOf } from "./check";
