import type { Known } from '../known-differences.ts';

const any = /^/;
/** Never matches the status itself: both have to refuse. */
const wording = /^422 /;
const owners = /\.managedFields\.|^managers|^written/;

/** A question is the kind, the step, and `gone` if the object is. */
export const known: Known = {
  'taken for changes between 1.34, which is asked, and 1.36, which drydock was written after': [
    [any, /^422 (metadata\.ownerReferences|spec\.maxReplicas)/],
    [/^Job /, /^422 spec\.template(\.spec)?: Invalid value: \{/],
  ],
  'Go tells an empty list from none, and drydock does not': [[any, /^422 .*value: (null|\[\]|\{\})/]],
  'accidents of the real server': [
    // It gives an updater who owns the replicas a second entry for them, and then forgets one of the two.
    [/\/scale/, /\.managedFields\.[\w-]+Update\.|^managers|^written/],
    // It stores the field for an ExternalName, and hides it from most readers.
    [/^Service /, /internalTrafficPolicy|^managers|^written/],
    // It sees fields go that a PUT leaves out and cannot take away.
    [/ PUT /, /f:deletion(Timestamp|GracePeriodSeconds)|before-first-apply|^managers/],
    [/^Namespace DELETE /, /\.metadata\.finalizers\./],
    // An item without its key makes it forget all managers.
    [/^ServiceAccount .*\/secrets\/\d\/name/, owners],
    // What an update ends is shown with addresses that it never had, and without defaults.
    [/ gone$/, /^\.(spec\.clusterIP|metadata\.labels|metadata\.managedFields)/],
  ],
  'both refuse, with other causes or words': [[/^(Service|PersistentVolumeClaim) /, wording]],
};
