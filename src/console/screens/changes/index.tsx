import type { VNode } from "preact";
import { route } from "../../ui/route";
import { List } from "./list";
import { Review } from "./review";
import "./style.css";

export function Changes(): VNode {
  const id = route.use().params.get("id");
  return id ? <Review key={id} id={id} /> : <List />;
}
