/** Reads a webhook's URL. It is a secret, so no error quotes the file. */
import { createReadStream } from "node:fs";
import { StadionError } from "#operations/errors.ts";
import { decodeText, readBytes } from "#runtime/text-file.ts";

const MAX_BYTES = 8192;

const webUrl = (text: string): URL | undefined => (/^https?:\/\/\S+$/i.test(text) && URL.parse(text)) || undefined;

export async function readWebhookUrl(path: string): Promise<URL> {
  if (path.includes("://"))
    throw new StadionError("Usage", "--url-file takes the path of a file that holds the URL, not the URL itself");
  let text: string;
  try {
    text = decodeText(await readBytes(createReadStream(path), MAX_BYTES));
  } catch (cause) {
    const { syscall, code, message } = cause as NodeJS.ErrnoException;
    throw new StadionError("Usage", `--url-file ${path} ${syscall ? `cannot be read (${code})` : message}`, { cause });
  }
  const url = webUrl(text.trim());
  if (url) return url;
  throw new StadionError(
    "Usage",
    `--url-file ${path} must hold one URL that starts with https:// or http://, and nothing else`,
  );
}
