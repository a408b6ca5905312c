/** Trusts the same authorities as the commands. */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";

const CERTIFICATE = /(-----BEGIN CERTIFICATE-----)([\w+/=\s]+)(-----END CERTIFICATE-----)/g;
const SYSTEM_FILES = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/** Only the certificates in a text, each once. */
export function certificatesIn(text: string): string {
  const all = [...text.matchAll(CERTIFICATE)].map(([, begin, body = "", end]) =>
    [begin, ...body.trim().split(/\s+/), end].join("\n"),
  );
  return [...new Set(all)].join("\n");
}

/** By itself, Node would not trust what an administrator has added to the system. */
export function systemAuthorities(): string {
  const { SSL_CERT_FILE = "", SSL_CERT_DIR = "", NODE_EXTRA_CA_CERTS = "" } = process.env;
  const named = [SSL_CERT_FILE, ...SSL_CERT_DIR.split(delimiter).flatMap(filesIn)].map(textOf).join("\n");
  const system = certificatesIn(named) || textOf(SYSTEM_FILES.find(existsSync) ?? "") || rootCertificates.join("\n");
  return [system, textOf(NODE_EXTRA_CA_CERTS)].join("\n");
}

function filesIn(folder: string): string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}

function textOf(file: string): string {
  try {
    return statSync(file).isFile() ? readFileSync(file, "utf8") : "";
  } catch {
    return "";
  }
}
