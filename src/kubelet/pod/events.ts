/** Records Events for one pod. */
export interface PodEvents {
  tell(type: 'Normal' | 'Warning', reason: string, message: string): void;
}
