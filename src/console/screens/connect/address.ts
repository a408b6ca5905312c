import { base, get, type Page } from "../../api/client";
import { type Load, useLoad } from "../../ui/load";

/** A hook: the addresses for `confman` and the Rust client. They accept none with the path prefix of a proxy. */
export function useAddresses(): Load<string[]> {
  return useLoad(async (signal) => {
    const { origin, pathname } = new URL(base);
    if (pathname === "/") return [origin];
    return (await get<Page<{ url: string }>>("cluster/members", {}, signal)).items.map(({ url }) => url);
  }, []);
}
