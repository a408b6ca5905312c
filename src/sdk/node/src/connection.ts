/** Finds the cluster and the credentials, in the same order as the commands. */

import { isUtf8 } from "node:buffer";
import { existsSync, readFileSync, statSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { ConfmanError, messageOf } from "./errors.js";
import { variable } from "./options.js";
import { parseToml } from "./toml.js";
import { certificatesIn, systemAuthorities } from "./trust.js";
import type { Options } from "./types.js";

interface Target {
  addresses: string | readonly string[];
  key?: string;
  tls?: { ca?: string; client_cert?: string; client_key?: string };
  isProfile?: boolean;
}

type Tls = Partial<Record<"ca" | "cert" | "key", string>>;

export class Connection {
  readonly addresses: string[];
  key: string | undefined;
  /** The contents of the files. */
  tls: SecureContextOptions;
  readonly #keyFile: string | undefined;
  readonly #tlsFiles: Tls;

  constructor(options: Options<unknown>) {
    const { addresses, tls = {}, ...target } = choose(options);
    const given = typeof addresses === "string" ? addresses.split(",") : addresses;
    this.addresses = [...new Set(given.map((address) => baseUrl(address.trim())))];
    // The option `profile` names an identity too. `dev` replaces the cluster of the variables, with its credentials.
    const namesCluster = ["ADDRESS", "DEV", "PROFILE"].some((name) => variable(name));
    const skips = !options.address?.length && (options.dev ? namesCluster : options.profile);
    const ofEnvironment = (name: string) => (skips ? undefined : variable(name));
    const cert = options.clientCert || ofEnvironment("CLIENT_CERT");
    this.#tlsFiles = {
      ca: absolute(options.ca || ofEnvironment("CA") || tls.ca || variable("CA")),
      cert: absolute(cert || tls.client_cert),
      key: absolute(options.clientKey || ofEnvironment("CLIENT_KEY") || cert || tls.client_key || tls.client_cert),
    };
    let { key, keyFile } = options;
    // A node ignores the certificate of a request with a key. So a weaker key must not join a stronger certificate.
    if (!key && !keyFile && !options.clientCert) [key, keyFile] = [ofEnvironment("KEY"), ofEnvironment("KEY_FILE")];
    this.#keyFile = key ? undefined : absolute(keyFile);
    key = this.#keyFile ? readText(this.#keyFile) : key || (cert ? undefined : target.key);
    if (key === undefined && !this.#tlsFiles.cert) {
      const advice = target.isProfile
        ? "a profile of `confman login --sso` works only for the commands. " +
          "Set CONFMAN_ADDRESS, and set CONFMAN_KEY to an API key or to the output of `confman token`"
        : "set CONFMAN_KEY or CONFMAN_KEY_FILE, or run `confman login`";
      throw new ConfmanError("invalid", `no API key for ${this.addresses.join(", ")}: ${advice}`);
    }
    this.key = key === undefined ? key : this.#checked(key);
    this.tls = this.#loadTls();
  }

  /** Reads the files again. */
  renew(): void {
    try {
      // A pipe cannot be read again.
      if (this.#keyFile && statSync(this.#keyFile).isFile()) this.key = this.#checked(readText(this.#keyFile));
      this.tls = this.#loadTls();
    } catch {
      // A file that is being replaced keeps its last content.
    }
  }

  #checked(key: string): string {
    if (/^[ -~]+$/.test(key.trim())) return key.trim();
    const where = this.#keyFile ? ` in ${this.#keyFile}` : "";
    throw new ConfmanError("invalid", `invalid API key${where}: expected one line of ASCII`);
  }

  #loadTls(): SecureContextOptions {
    if (!this.addresses.some((address) => address.startsWith("https:"))) return {};
    const files = this.#tlsFiles;
    const ca = files.ca ? certificatesIn(readText(files.ca)) : systemAuthorities();
    // Node ignores invalid authorities.
    if (!ca) throw new ConfmanError("invalid", `cannot use ${files.ca}: no certificate`);
    const [cert, key] = [files.cert, files.key].map((file) => file && readText(file));
    try {
      if (cert) createSecureContext({ ca, cert, key });
    } catch (error) {
      throw new ConfmanError("invalid", `cannot use ${files.cert}: ${messageOf(error)}`);
    }
    // An issuing authority counts without its root.
    return { ca, cert, key, allowPartialTrustChain: true };
  }
}

function choose(options: Options<unknown>): Target {
  const variables = { address: variable("ADDRESS"), dev: variable("DEV"), profile: variable("PROFILE") };
  for (const { address, dev, profile } of [options, variables]) {
    if (address?.length) return { addresses: address };
    if (dev) return ofDev(dev);
    if (profile) return ofProfile(profile);
  }
  return existsSync("confman-data/dev.json") ? ofDev("confman-data") : ofProfile();
}

function ofDev(folder: string): Target {
  const dev = readDocument<{ format: number; nodes: number; adminKey: string }>(join(folder, "dev.json"), JSON.parse);
  const addresses = Array.from({ length: dev.nodes ?? 0 }, (_, index) => {
    const file = join(folder, `node-${index + 1}/node.toml`);
    const { members } = readDocument<{ members: { id: string; url: string }[] }>(file, parseToml);
    return members?.find(({ id }) => Number(id) === index + 1)?.url ?? "";
  });
  const ca = join(folder, "tls/authority.pem");
  if (dev.format === 1 && addresses.length) return { addresses, key: dev.adminKey, tls: existsSync(ca) ? { ca } : {} };
  throw new ConfmanError("invalid", `the \`confman dev\` cluster in ${folder} has an unknown format`);
}

function ofProfile(name?: string): Target {
  const { XDG_CONFIG_HOME = "", HOME = "" } = process.env;
  const folder = [XDG_CONFIG_HOME, join(HOME, ".config")].find((path) => isAbsolute(path));
  const file = folder ? join(folder, "confman/profiles.toml") : "";
  type Saved = { current: string; profiles: Record<string, Partial<Target>> };
  const saved = existsSync(file) ? readDocument<Saved>(file, parseToml) : {};
  const profile = saved.profiles?.[name ?? saved.current ?? ""];
  if (profile) return { addresses: "", ...profile, isProfile: true };
  if (name) throw new ConfmanError("invalid", `profile not found: ${name}`);
  return { addresses: "http://127.0.0.1:7400" };
}

function baseUrl(address: string): string {
  const [, scheme, port] = /^(https?:\/\/)?(?:\[[\da-fA-F:.]+\]|[\w.-]+)(:\d+)?\/?$/.exec(address) ?? [];
  const url = (scheme ? "" : "http://") + address.replace(/\/$/, "");
  if ((scheme || port) && URL.canParse(url)) return url;
  const shown = address.replace(/.*@/, "...@");
  throw new ConfmanError("invalid", `invalid address "${shown}": expected one like http://10.0.0.1:7400`);
}

/** The application may change its working directory later. */
export function absolute(file: string | undefined): string | undefined {
  return file ? resolve(file) : undefined;
}

export function readText(file: string): string {
  try {
    const data = readFileSync(file);
    if (!isUtf8(data)) throw new Error("the file must be UTF-8");
    // Unlike `toString`, this drops a byte order mark.
    return new TextDecoder().decode(data);
  } catch (error) {
    throw new ConfmanError("invalid", `cannot read ${file}: ${messageOf(error)}`);
  }
}

function readDocument<D>(file: string, parse: (text: string) => unknown): Partial<D> {
  const text = readText(file);
  try {
    return Object(parse(text)) as Partial<D>;
  } catch {
    // The error of a parser can quote the key.
    throw new ConfmanError("invalid", `cannot read ${file}: invalid syntax`);
  }
}
