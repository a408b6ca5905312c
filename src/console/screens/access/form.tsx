// Sets and deletes a grant of the cluster.

import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { hasExpired } from "../../rights/badges";
import { RightsFields, useRights } from "../../rights/fields";
import { Field, useForm } from "../../ui/controls";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { trimmed } from "../../ui/trimmed";
import { sendIfUnchanged } from "../admin/condition";

export type ClusterGrant = Schemas["ClusterGrant"];

/** The name of the issuer of `[auth.oidc]`. */
const ISSUER_DEFAULT = "oidc";
const HOUR_MS = 3_600_000;
/** The choice that keeps the expiry of an existing grant. The other choices are numbers of hours. */
const UNCHANGED = "unchanged";
const LIFETIMES: [string, string][] = [
  ["", "Never"],
  ["1", "In 1 hour"],
  ["4", "In 4 hours"],
  ["24", "In 1 day"],
  ...[7, 30, 90, 365].map((days): [string, string] => [`${24 * days}`, `In ${days} days`]),
];

/** Whose tokens match, like `groups=payments`, or `repository=acme/shop of github`. */
export function holdersText(claims: string[], issuer = ISSUER_DEFAULT): string {
  return claims.join(" ") + (issuer === ISSUER_DEFAULT ? "" : ` of ${issuer}`);
}

export function holdersOf({ claim, value, issuer }: ClusterGrant): string {
  return holdersText([`${claim}=${value}`], issuer);
}

function grantPath(name: string): string {
  return `grants/${encodeURIComponent(name)}`;
}

interface Props {
  of?: ClusterGrant;
  onClose: () => void;
  /** Gets the warning of the node, if there is one. */
  onSaved: (warning?: string) => void;
}

export function SetGrant({ of, onClose, onSaved }: Props): VNode {
  const initial = {
    name: of?.name ?? "",
    claim: of?.claim ?? "groups",
    value: of?.value ?? "",
    issuer: of?.issuer ?? ISSUER_DEFAULT,
    hours: of?.expiresAt ? UNCHANGED : "",
  };
  const { values, bind } = useForm(initial);
  const { name, issuer, hours } = trimmed(values);
  // A stored claim or value can have spaces at its ends.
  const typed = (field: "claim" | "value"): string =>
    values[field] === initial[field] ? initial[field] : values[field].trim();
  const granted = useRights(of);
  const oldExpiry = of?.expiresAt ? new Date(of.expiresAt) : undefined;
  const expiryProblem =
    hours === UNCHANGED && hasExpired(of?.expiresAt) ? "The grant has expired. Choose a new expiry." : undefined;
  const save = async (): Promise<void> => {
    let expiresAt = of?.expiresAt;
    if (hours !== UNCHANGED) expiresAt = hours ? new Date(Date.now() + Number(hours) * HOUR_MS).toJSON() : undefined;
    const body = { issuer, claim: typed("claim"), value: typed("value"), ...granted.rights, expiresAt };
    const reply = await sendIfUnchanged("PUT", grantPath(name), { seen: of, noun: "grant", body });
    const warning = reply.headers.get("X-Confman-Warning");
    if (!warning) toast(`Saved ${name}.`);
    onSaved(warning ? `Saved ${name}, but ${warning}.` : undefined);
  };
  return (
    <Prompt
      title={of ? `Edit ${name}` : "New grant"}
      action="Save grant"
      work={save}
      onClose={onClose}
      whyNot={granted.whyNot ?? expiryProblem}
      hasEdits={granted.isEdited || JSON.stringify(values) !== JSON.stringify(initial)}
    >
      {!of && <Field label="Name" placeholder="payments" required autofocus {...bind("name")} />}
      <Field label="Claim" required hint="The setting grantClaims of the issuer must list it." {...bind("claim")} />
      <Field
        label="Value"
        required
        autofocus={!!of}
        hint="The grant applies to all tokens that have this value in the claim, like the members of a group."
        {...bind("value")}
      />
      <Field
        label="Issuer"
        required
        hint="oidc is the section [auth.oidc]. The others are the names in [[auth.issuers]]."
        {...bind("issuer")}
      />
      <RightsFields of={granted} noun="role" hint="A role also covers the namespaces below." />
      <Field
        label="Expires"
        options={oldExpiry ? [[UNCHANGED, oldExpiry.toLocaleString()], ...LIFETIMES] : LIFETIMES}
        problem={expiryProblem}
        {...bind("hours")}
      />
    </Prompt>
  );
}

export function DeleteGrant({ of, onClose }: { of: ClusterGrant; onClose: () => void }): VNode {
  const remove = async (): Promise<void> => {
    await sendIfUnchanged("DELETE", grantPath(of.name), { seen: of, noun: "grant" });
    toast(`Deleted ${of.name}.`);
    onClose();
  };
  return (
    <Prompt danger title={`Delete ${of.name}?`} action="Delete grant" work={remove} onClose={onClose}>
      <p class="text">
        Tokens with <code>{holdersOf(of)}</code> lose its roles at once. Open watches that need them end.
      </p>
    </Prompt>
  );
}
