import type { VNode } from "preact";
import { Screen } from "../../ui/layout";
import { Failure, Loading, useLoad } from "../../ui/load";

type Chunk = typeof import("./index");

let failures = 0;
let loaded: Chunk | undefined;

async function loadAdmin(): Promise<void> {
  try {
    // The literal path puts the styles of these screens into app.css.
    if (failures === 0) loaded ??= await import("./index");
    // A browser remembers that a URL has failed.
    else loaded ??= (await import(new URL(`admin.js#${failures}`, import.meta.url).href)) as Chunk;
  } catch {
    failures += 1;
    throw new Error("The screen could not be loaded from the node.");
  }
}

/** Returns a component that loads the screens for admins, and then shows one of them. */
export function adminScreen(name: keyof Chunk): () => VNode {
  return function AdminScreen() {
    const { error, reload } = useLoad(loadAdmin, []);
    const View = loaded?.[name];
    if (View) return <View />;
    if (error === undefined) return <Loading />;
    return (
      <Screen title="Administration">
        <Failure error={error} retry={reload} />
      </Screen>
    );
  };
}
