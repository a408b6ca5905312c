import { Store } from "./store";

/** The style sheets have the same width. */
const query = matchMedia("(max-width: 760px)");

export const isPhone = new Store(query.matches);

query.addEventListener("change", () => isPhone.set(query.matches));
