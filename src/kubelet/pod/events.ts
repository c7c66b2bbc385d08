/** Records Events for one pod. */
export interface PodEvents {
  record(type: 'Normal' | 'Warning', reason: string, message: string): void;
}
