/** The proxy through which commands reach a Kubernetes API server or a webhook. It follows kubectl's rules for `HTTPS_PROXY` and `NO_PROXY`. */
import type { ClientRequest } from "node:http";
import { BlockList, isIP, type Socket } from "node:net";
import type { HttpsProxyAgent } from "https-proxy-agent";
import type { NewAgent } from "#kube/transport/connection-pool.ts";
import { StadionError } from "#operations/errors.ts";

/** `undefined` for a direct connection. Throws `StadionError` if the variable is needed and is not a proxy's URL. */
export function proxyFor(server: string, env: NodeJS.ProcessEnv): URL | undefined {
  const url = new URL(server);
  const value = env.HTTPS_PROXY || env.https_proxy;
  const exceptions = (env.NO_PROXY || env.no_proxy || "").toLowerCase().split(",");
  if (!value || url.protocol !== "https:" || url.hostname === "localhost") return undefined;
  if (["127.0.0.0/8", "::1", ...exceptions].some((entry) => covers(entry.trim(), url))) return undefined;
  const proxy = URL.parse(value.includes("://") ? value : `http://${value}`);
  if (proxy && /^(https?|socks5h?):$/.test(proxy.protocol)) return proxy;
  // The value may hold a password.
  const found = value.replace(/[^/]*@/s, "");
  throw new StadionError("Usage", `HTTPS_PROXY must be an http, https or socks5 URL, found ${JSON.stringify(found)}`);
}

/** An entry is `*`, a CIDR range, or an address or domain with an optional port. A leading dot selects only subdomains. */
function covers(entry: string, { hostname, port }: URL): boolean {
  if (entry === "*") return true;
  const host = hostname.replace(/^\[|\]$/g, "");
  const [, bracketed, plain, onlyPort] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(entry) ?? [];
  if (onlyPort && onlyPort !== (port || "443")) return false;
  const name = bracketed ?? plain ?? entry;
  if (isIP(host)) return isInRange(host, name);
  const domain = name.replace(/^\*\./, ".");
  return domain !== "" && (host === domain || host.endsWith(domain.startsWith(".") ? domain : `.${domain}`));
}

function isInRange(address: string, range: string): boolean {
  const [first = "", prefix] = range.split("/");
  const width = isIP(first) === 6 ? 128 : 32;
  const bits = prefix === undefined ? width : Number(/^\d+$/.exec(prefix)?.[0]);
  if (!(isIP(first) && bits <= width)) return false;
  const family = (ip: string) => (isIP(ip) === 6 ? "ipv6" : "ipv4");
  const list = new BlockList();
  list.addSubnet(first, bits, family(first));
  return list.check(address, family(address));
}

/** Agents that open their connections through the proxy. As in kubectl, the cluster's CA may have signed its certificate. */
export async function proxyAgents(proxy: URL, authority: string | undefined): Promise<NewAgent> {
  if (proxy.protocol.startsWith("socks")) {
    const { SocksProxyAgent } = await import("socks-proxy-agent");
    // The proxy resolves the server's name, which may be private.
    return (options) => withLateHandshake(new SocksProxyAgent(proxy.href.replace(/^socks5:/, "socks5h:"), options));
  }
  const { HttpsProxyAgent } = await import("https-proxy-agent");
  const { getCACertificates } = await import("node:tls");
  const trust = proxy.protocol === "https:" && authority !== undefined && { ca: [...getCACertificates(), authority] };
  return (options) =>
    // The agent would pass on a refusal as the API server's own response.
    withLateHandshake(new HttpsProxyAgent(proxy, { ...options, ...trust, timeout: TUNNEL_TIMEOUT_MS })).on(
      "proxyConnect",
      (reply, request) => {
        if (reply.statusCode !== 200)
          request.destroy(new Error(`the proxy refused the connection: ${reply.statusCode} ${reply.statusText}`));
      },
    );
}

/**
 * Starts the TLS handshake only after the request has its connection. Node.js drops a connection that has unread data at that
 * moment, and a near server's first reply would count. As on a direct connection, TLS waits while its socket is `connecting`.
 */
function withLateHandshake<T extends Pick<HttpsProxyAgent<string>, "connect">>(agent: T): T {
  const connect = agent.connect.bind(agent);
  const hold = ({ socket }: { readonly socket: Socket }): void => {
    Object.assign(socket, { connecting: true });
    setImmediate(() => Object.assign(socket, { connecting: false }).destroyed || socket.emit("connect"));
  };
  agent.connect = (request: ClientRequest, options) => connect(request.once("proxy", hold), options);
  return agent;
}

/** Time allowed for the proxy to open a tunnel. */
const TUNNEL_TIMEOUT_MS = 30_000;
