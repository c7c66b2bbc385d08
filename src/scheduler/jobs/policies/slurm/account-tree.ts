import type { ByTenant } from '../parameters.ts';
import type { Association } from './site.ts';

/** An account, or a user in an account. */
export interface Member {
  readonly id: number;
  /** The account itself, or that of the user. */
  readonly account: string;
  readonly isUser: boolean;
  readonly parent: Member | undefined;
  /** Undefined if only a job or a parameter names the member. */
  readonly association: Association | undefined;
  readonly shares: number | 'parent';
  /** The members that compete for this account's share, including those of accounts with the shares `parent`. */
  readonly children: Set<Member>;
  /** Billing units multiplied by milliseconds, with exponential decay. It includes the usage of all members. */
  usage: number;
  /** The fair-share factor. */
  factor: number;
}

/** Slurm's hierarchy of accounts and users. It grows by those that jobs name. */
export class AccountTree {
  readonly root: Member;
  readonly members: Member[] = [];
  readonly #shares: ByTenant<number>;
  readonly #accounts = new Map<string, Member>();
  /** The memberships of each user. */
  readonly #users = new Map<string, Member[]>();
  /** Names with shares count as idle users until a job shows where they belong. */
  readonly #placeholders = new Map<string, Member>();

  constructor(associations: readonly Association[], shares: ByTenant<number>) {
    this.#shares = shares;
    this.root = this.#add(
      'root',
      false,
      undefined,
      associations.find(({ account, user }) => account === 'root' && !user),
    );
    for (const name of shares.listed.keys()) this.#placeholders.set(name, this.#add(name, true, this.root));
    this.#users.clear();
    for (const each of associations) {
      if (each.user !== '') this.#add(each.user, true, this.#accountNamed(each.account), each);
      else if (each.account !== 'root')
        this.#add(each.account, false, this.#accountNamed(each.parentAccount || 'root'), each);
    }
  }

  /** Returns the member that a job is charged to. Without an account, that is the user's first. */
  userOf(name: string, account: string | undefined, partition: string | undefined): Member {
    const known = this.#users.get(name)?.filter((each) => account === undefined || each.account === account);
    return (
      known?.find(({ association }) => association?.partition === partition) ??
      known?.find(({ association }) => !association?.partition) ??
      known?.[0] ??
      this.#add(name, true, this.#accountNamed(account ?? 'root'))
    );
  }

  #accountNamed(name: string): Member {
    return this.#accounts.get(name) ?? this.#add(name, false, this.root);
  }

  #add(name: string, isUser: boolean, parent: Member | undefined, association?: Association): Member {
    const member: Member = {
      id: this.members.length,
      account: isUser ? parent!.account : name,
      isUser,
      parent,
      association,
      shares: this.#shares.listed.get(name) ?? association?.shares ?? this.#shares.others ?? 1,
      children: new Set(),
      usage: 0,
      factor: 1,
    };
    this.members.push(member);
    if (isUser) this.#users.getOrInsert(name, []).push(member);
    else this.#accounts.set(name, member);
    if (this.#placeholders.has(name)) this.root.children.delete(this.#placeholders.get(name)!);
    const holder = lineageOf(parent).find((above) => above.shares !== 'parent' || above === this.root);
    if (isUser || member.shares !== 'parent') holder?.children.add(member);
    return member;
  }
}

/** Returns the member and the accounts above it, up to the root. */
export function lineageOf(member: Member | undefined): Member[] {
  return member === undefined ? [] : [member, ...lineageOf(member.parent)];
}
