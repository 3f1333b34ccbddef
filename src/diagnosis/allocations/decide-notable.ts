/** Whether enough calls got no server to be the headline. */

/** A smaller share is no outage, even if the last call was one of them. */
export const NOTABLE_SHARE = 0.05;
/** Fewer calls may be chance, unless the cluster had few others. */
const MIN_LOST = 3;

export interface Share {
  /** The calls that got no server. */
  readonly lost: number;
  readonly served: number;
}

export interface Shares {
  /** Of the fleet, in the last minute or so. */
  readonly latest: Share;
  /** Of the fleet, in the whole window. */
  readonly recent: Share;
  /** Of every fleet, in the whole window. */
  readonly cluster: Share;
}

const isLarge = ({ lost, served }: Share): boolean => lost >= NOTABLE_SHARE * (lost + served);
const areMany = (share: Share): boolean => share.lost >= MIN_LOST && isLarge(share);

/** The latest calls show an outage that has just begun or ended. If they are few, the earlier ones decide. */
export const isNotable = ({ latest, recent, cluster }: Shares): boolean =>
  isLarge(latest) && (areMany(latest) || areMany(recent) || isLarge(cluster));
