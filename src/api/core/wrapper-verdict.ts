/** A limit that the wrapper has reached: `--max-empty-seconds` or `--max-silent-seconds`. */
export interface WrapperVerdict {
  readonly limit: "Empty" | "Silent";
  readonly seconds: number;
}
