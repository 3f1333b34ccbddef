import { X509Certificate } from "node:crypto";
import { type FSWatcher, watch } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { createSecureContext } from "node:tls";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import type { KeyAndCertificate } from "./self-signed.ts";

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** A certificate that is reloaded when its files change. */
export interface ReloadingCertificate extends Runnable {
  readonly current: KeyAndCertificate;
  /** Registers a listener for renewed certificates. */
  onChange(listener: (next: KeyAndCertificate) => void): void;
}

/** The initial load failed, so there is no certificate to fall back on. */
export class CertificateError extends Error {
  override readonly name = "CertificateError";
  readonly code = "CertificateUnusable";
}

/** Debounce delay, because related files do not change atomically. */
const SETTLE_MS = 1000;
/** Polling interval for file systems without change notifications, such as some network mounts. */
const POLL_MS = 60_000;

/**
 * Loads a PEM certificate and key, and reloads them when their folders change, as when a mounted Secret is updated. An
 * unreadable or mismatched pair is logged and the previous one stays in use. Rejects with `CertificateError` if the
 * initial load fails.
 */
export async function loadCertificate(
  files: CertificateFiles,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): Promise<ReloadingCertificate> {
  let current = await read(files);
  const listeners: ((next: KeyAndCertificate) => void)[] = [];

  let cancelExpiryCheck = (): void => {};
  const checkExpiry = (): void => {
    cancelExpiryCheck();
    const notAfter = new X509Certificate(current.certificate).validToDate;
    const remainingMs = notAfter.getTime() - clock.now();
    if (remainingMs <= 0)
      log.error(
        { certFile: files.certFile, notAfter },
        "Serving certificate has expired; clients will reject it until it is replaced",
      );
    else if (remainingMs < 2 * POLL_MS) cancelExpiryCheck = clock.after(remainingMs, checkExpiry);
  };
  checkExpiry();

  const look = async (): Promise<void> => {
    try {
      const next = await read(files);
      if (next.certificate === current.certificate && next.key === current.key) return;
      current = next;
      log.info({ certFile: files.certFile }, "certificate reloaded");
      for (const listener of listeners) listener(next);
    } catch (error) {
      log.error({ error, certFile: files.certFile }, "failed to reload the certificate");
    } finally {
      checkExpiry();
    }
  };
  return {
    name: "certificate",
    get current() {
      return current;
    },
    onChange: (listener) => void listeners.push(listener),
    run: (signal) => reloadOnChange([dirname(files.certFile), dirname(files.keyFile)], look, { signal, clock, log }),
  };
}

/** Calls `reload` at the start, shortly after any change in the folders, and once a minute, until `signal` aborts. */
export async function reloadOnChange(
  folders: readonly string[],
  reload: () => Promise<void>,
  { signal, clock, log }: { readonly signal: AbortSignal; readonly clock: Clock; readonly log: Logger },
): Promise<void> {
  let changed = Promise.withResolvers<void>();
  const watchers = watchFolders(folders, () => changed.resolve(), log);
  void aborted(signal).then(() => changed.resolve());
  try {
    while (!signal.aborted) {
      // The first pass finds changes made since the caller read the files. For example, kubelet can update a mounted Secret
      // just after a container starts.
      await reload();
      const cancel = clock.after(POLL_MS, () => changed.resolve());
      await changed.promise;
      cancel();
      if (signal.aborted) break;
      await clock.sleep(SETTLE_MS, signal);
      changed = Promise.withResolvers<void>();
    }
  } finally {
    for (const watcher of watchers) watcher.close();
  }
}

async function read({ certFile, keyFile }: CertificateFiles): Promise<KeyAndCertificate> {
  try {
    const [certificate, key] = await Promise.all([readFile(certFile, "utf8"), readFile(keyFile, "utf8")]);
    createSecureContext({ cert: certificate, key, ca: [] });
    return { certificate, key };
  } catch (cause) {
    const why = messageOf(cause);
    throw new CertificateError(`${certFile} and ${keyFile} are not a valid certificate and key pair: ${why}`, {
      cause,
    });
  }
}

/** Watches folders rather than files, because Kubernetes updates a mounted Secret by swapping a symlink. */
function watchFolders(folders: readonly string[], changed: () => void, log: Logger): FSWatcher[] {
  return [...new Set(folders)].flatMap((folder) => {
    try {
      const watcher = watch(folder, { persistent: false }, changed);
      watcher.on("error", (error) => log.warn({ error, folder }, "folder watch failed"));
      return [watcher];
    } catch (error) {
      log.warn({ error, folder }, "failed to watch the folder");
      return [];
    }
  });
}
