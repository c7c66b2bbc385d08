/** What is told about one pod, for `kubectl describe`. */
export interface PodEvents {
  tell(type: 'Normal' | 'Warning', reason: string, message: string): void;
}
