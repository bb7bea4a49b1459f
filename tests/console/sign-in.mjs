// Signs in to a team console through provider.mjs, without a browser.
//
// node sign-in.mjs URL NAME GROUP,GROUP prints the value of the Cookie header.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

/** An HTTP client with cookies. Unlike `fetch`, it can send any header. */
export class Visitor {
  #cookies = {};

  /** `ingress` maps public origins to the addresses that serve them. */
  constructor(ingress = {}) {
    this.ingress = ingress;
  }

  cookie(url) {
    return [...(this.#cookies[new URL(url).origin]?.values() ?? [])].join("; ");
  }

  async send(url, { method = "GET", headers, body } = {}) {
    const { origin, host, pathname, search } = new URL(url);
    const server = this.ingress[origin] ?? origin;
    const options = { method, path: pathname + search, agent: false, headers: { host, cookie: this.cookie(url), ...headers } };
    const [response] = await once((server.startsWith("https:") ? https : http).request(server, options).end(body), "response");
    const cookies = (this.#cookies[origin] ??= new Map());
    for (const line of response.headers["set-cookie"] ?? []) {
      const [cookie, name, value] = line.match(/^(.*?)=([^;]*)/);
      if (value) cookies.set(name, cookie);
      else cookies.delete(name);
    }
    return { url, status: response.statusCode, headers: response.headers, text: await text(response) };
  }

  /** Follows redirects, and fills in the provider's form. Stops at a redirect to an address that starts with `until`. */
  async open(url, { login = "ann", groups = ["oncall"], until } = {}) {
    for (let redirects = 0; redirects < 10; redirects++) {
      let response = await this.send(url);
      if (new URL(url).pathname.startsWith("/interaction/")) {
        response = await this.send(url, { method: "POST", body: `${new URLSearchParams({ login, groups })}` });
      }
      if (!response.headers.location) return response;
      url = new URL(response.headers.location, url).href;
      if (until && url.startsWith(until)) return { ...response, url };
    }
    assert.fail(`too many redirects: ${url}`);
  }
}

/** The value of the Cookie header for a new session. */
export async function signIn(url, login, groups) {
  const visitor = new Visitor();
  const callback = await visitor.open(url, { login, groups, until: new URL("/auth/callback", url).href });
  const response = await visitor.send(callback.url);
  assert.equal(response.status, 303, response.text);
  return visitor.cookie(url);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [url, login, groups] = process.argv.slice(2);
  console.log(await signIn(url, login, groups.split(",")));
}
