// STUB
/** Shows urgent cluster problems above every page but the overview. */
export function ClusterAlert() {
  return null;
}
/** Links to the consoles of the other nodes, from the last known membership. */
export function OtherNodeLinks() {
  return null;
}
