/** Observes every packet, for visualization. It must not affect the simulation. */
export interface PacketListener {
  /** @returns an ID for the packet, which is passed to `arrived` */
  sent(from: string, to: string, item: unknown): number;
  /** Not called for a packet that was lost, was blocked or had no receiver. */
  arrived(packet: number): void;
}

/** Holds the packet listener. All paths of a simulation share one tap. */
export interface PacketTap {
  listener: PacketListener | undefined;
}
