/** Which versions of Node.js can run Stadion, and which are patched. Plain JavaScript, so that an older one can load it. */

/** The last security release in the pinned Node.js' changelog. `npm run update:node` rewrites it. */
export const SECURITY_RELEASE = "26.15.0";

export const TOO_OLD = `Stadion needs Node.js 26.4 or later, and ${process.execPath} is ${process.versions.node}`;

/**
 * Orders versions from oldest to newest. It ignores a prerelease suffix.
 * @param {string} a
 * @param {string} b
 * @returns {number}
 */
export function compareVersions(a, b) {
  const [left, right] = [a, b].map((version) => version.split(".", 3).map((part) => Number.parseInt(part, 10)));
  return left.map((part, index) => part - right[index]).find((difference) => difference !== 0) ?? 0;
}

/** @param {string} version */
export const isNewEnough = (version = process.versions.node) => compareVersions(version, "26.4.0") >= 0;

/**
 * Later major versions were first released after the security release. Their prereleases may be older than it.
 * @param {string} version
 */
export const isPatched = (version = process.versions.node) =>
  !version.includes("-") && compareVersions(version, SECURITY_RELEASE) >= 0;
