import { advice, command, stellwerk } from '../../../base/advice.ts';
import { kind } from '../model/declaration.ts';
import { reloadTree } from './containers.ts';

/** Enough for the reboot of a server. */
export const plannedAbsenceMs = 15 * 60_000;

export const clusterKinds = {
  'no-leader': kind<{ readonly lacksHosts: boolean; readonly away: readonly string[]; readonly removed?: string }>({
    severity: 'critical',
    // An election takes a few seconds.
    afterMs: 10_000,
    isOutage: true,
    page: 'election',
    advice: ({ lacksHosts, away, removed }) => {
      if (removed !== undefined)
        return advice`Switch it off, or take it back on another host: ${stellwerk('hosts', 'remove', '--undo', removed)}`;
      return lacksHosts
        ? advice`All hosts keep what they run, but programs with failover: auto stop, and so does a PostgreSQL without its receiver. Start the missing hosts${away.length === 0 ? '' : `: ${away.join(', ')}`}. Remove those that will not return: ${stellwerk('hosts', 'remove', 'HOST')}`
        : 'All hosts keep what they run, but programs with failover: auto stop. Correct the problems below, and see the page Election.';
    },
    manual: 'the cluster has no leader; the message says how many hosts are seen and how many are needed',
  }),
  'node-gone': kind<{ readonly host: string; readonly isPlanned?: boolean; readonly hasVolumes?: boolean }>({
    severity: 'critical',
    except: {
      applies: ({ isPlanned = false }) => isPlanned,
      severity: 'warning',
      manual: `in the first ${plannedAbsenceMs / 60_000} minutes of a drained host without instances, volumes or copies of a standby, unless the agent has restarted since`,
    },
    isOutage: true,
    page: 'peers',
    // By then the leader has reported which apps miss the host, and the notification can name them.
    notifyAfterRounds: 3,
    hasOwnEvent: true,
    causes: { isLoss: true },
    advice: ({ host, hasVolumes, isPlanned }) => [
      isPlanned
        ? advice`It was drained. When it is back: ${stellwerk('hosts', 'undrain', host)}. `
        : 'Check its power, its network and its agent. ',
      hasVolumes
        ? advice`To continue its volumes from their copies, without the last writes, switch it off and run: ${stellwerk('volumes', 'move', '--from', host)}. `
        : '',
      advice`If it will not return: ${stellwerk('hosts', 'remove', host)}`,
    ],
    remedies: ({ host, isPlanned }) => (isPlanned ? [] : [{ action: 'remove-host', host }]),
    manual: 'gossip considers a host dead, and neither its internal proxy nor its router answers',
  }),
  'agent-down': kind<{ readonly hasSecondWriter: boolean }>({
    severity: 'error',
    except: {
      applies: ({ hasSecondWriter }) => hasSecondWriter,
      severity: 'critical',
      manual: 'if a volume has continued without that host',
    },
    isOutage: true,
    page: 'peers',
    // By then an agent has restarted.
    notifyAfterRounds: 4,
    causes: { isLoss: true },
    advice: ({ hasSecondWriter }) =>
      advice`Run there: ${command('systemctl', 'restart', 'stellwerk-agent')}. ${hasSecondWriter ? 'The agent stops that program and keeps its data. Until then, switch the host off or keep clients from it. ' : ''}If the agent does not start, read its log: ${command('journalctl', '-u', 'stellwerk-agent')}. If the host has a new address, run there: ${stellwerk('setup', '--address', 'IP')}`,
    manual:
      'gossip considers a host dead, but [its internal proxy or its router answers](availability.md#a-silent-agent)',
  }),
  'agent-silent': kind({
    severity: 'error',
    page: 'peers',
    // By then an agent has restarted, and gossip has noticed a host that is lost.
    notifyAfterRounds: 4,
    advice: advice`If a firewall blocks its TCP ports, run ${stellwerk('setup')} there. Its log: ${command('journalctl', '-u', 'stellwerk-agent')}`,
    manual: 'a host takes part in gossip, but its agent does not answer HTTP',
  }),
  'machine-id-twice': kind({
    severity: 'error',
    page: 'peers',
    advice: advice`Give the copy a new id and its own keys: ${command('rm', '/etc/machine-id')} && ${command('systemd-machine-id-setup')} && ${stellwerk('setup')}`,
    manual: 'two machines have the same id',
  }),
  'key-refused': kind<{ readonly host: string; readonly side: 'own' | 'other' | 'either' }>({
    severity: 'error',
    except: {
      applies: ({ side }) => side === 'own',
      severity: 'critical',
      manual: 'on the host that has the wrong key',
    },
    isOutage: true,
    page: 'peers',
    causes: { isLoss: true },
    advice: ({ host, side }) =>
      side === 'either'
        ? 'Find out which of them has the present keys and data. Then let the other one join again; see "A host that has missed the change" in docs/reference/keys.md'
        : advice`${side === 'own' ? advice`If ${stellwerk('hosts')} on another host does not list it, it was removed: switch it off, or first run there: ${stellwerk('hosts', 'remove', '--undo', host)}. ` : ''}To let it join again, complete any change of the keys without it. Then run on ${host}: ${command('mv', '/etc/verwalter/cluster.key', '/etc/verwalter/cluster.key.old')}. Then name a member and this host: ${stellwerk('setup', 'root@MEMBER', `root@${host}`)}`,
    manual: 'the agent of a host runs, but has [another cluster key](keys.md#a-host-that-has-missed-the-change)',
  }),
  'address-lost': kind({
    severity: 'critical',
    // An interface may be restarting.
    afterMs: 10_000,
    isOutage: true,
    page: 'peers',
    advice: advice`Bring that address back. If the host has a new one, run there: ${stellwerk('setup', '--address', 'IP')}`,
    manual: 'no interface of a host has the address on which its agent listens. Only that host reports it',
  }),
  'clock-difference': kind<{ readonly isRefused: boolean }>({
    severity: 'warning',
    except: { applies: ({ isRefused }) => isRefused, severity: 'error', manual: 'beyond 30 s' },
    // One slow packet looks like a wrong clock.
    afterMs: 10_000,
    page: 'peers',
    advice: advice`Set up time synchronisation on both hosts, for example with chrony. To check it: ${command('timedatectl')}`,
    manual: 'the clock of a host differs by more than 1 s',
  }),
  'version-difference': kind<{ readonly of: 'hosts' | 'tree' }>({
    severity: 'warning',
    // Packages restart the tree and the agent one after the other.
    except: { applies: ({ of }) => of === 'tree', afterMs: 60_000, manual: 'for the supervisor' },
    page: 'peers',
    advice: ({ of }) =>
      of === 'tree'
        ? advice`Reload the supervisor, which does not disturb instances: ${reloadTree}`
        : advice`Upgrade the older ones: ${stellwerk('hosts', 'upgrade', 'HOST')}. Until then, the apps keep running, but the cluster accepts no changes.`,
    manual: 'hosts, or the supervisor and the agent of a host, have different versions',
  }),
};
