"""The configurations of members.pml and the result that each must have."""

import dataclasses
from typing import Dict, List, NamedTuple, Sequence

# The properties in members.pml.
LOST_TRANSACTION = 'committed_transactions_survive'
TWO_LEADERS = 'epoch_has_one_leader'
SECOND_ENSEMBLE = 'no_second_ensemble'


@dataclasses.dataclass(frozen=True)
class Configuration:
    """The parameters that members.pml describes. A list is a string of server
    IDs, such as '012'. If `first` or `second` is empty, every list is tried.
    """

    machines: int = 5
    founders: str = '012'
    join_list: str = '234'
    # The server ID that the last machine takes over, if any.
    replaces: str = ''
    first: str = '034'
    second: str = '234'
    min_voters: int = 1
    recorded: bool = False
    bare_record: bool = False
    data_ids: bool = False
    same_disk: bool = False
    interrupts: bool = False
    early_promise: bool = False
    changes: int = 2
    writes: int = 0
    epochs: int = 2
    wipes: int = 1
    reverts: bool = False

    def macros(self) -> Dict[str, int]:
        """Returns the values of the model's macros."""
        values = dataclasses.asdict(self)
        shared_id = int(values.pop('replaces') or self.machines - 1)
        macros = {name.upper(): (sum(1 << int(digit) for digit in value)
                                 if isinstance(value, str) else int(value))
                  for name, value in values.items()}
        return {**macros, 'SHARED_ID': shared_id}


class Search(NamedTuple):
    name: str
    configuration: Configuration
    # The names of the GOALs that the search must reach.
    goals: Sequence[str] = ()
    # The rule to remove.
    without: str = ''
    # The property for which the search must find a counterexample, if any.
    violation: str = ''


BASIC = Configuration()
THREE_EPOCHS = Configuration(same_disk=True, epochs=3)
WRITE = Configuration(same_disk=True, writes=1)
INTERRUPTED = Configuration(same_disk=True, interrupts=True)
GROW_AND_SHRINK = Configuration(first='01234', recorded=True, data_ids=True)
FIVE_VOTERS = Configuration(founders='01234', changes=0, writes=1,
                            early_promise=True)
EVERY_LIST = Configuration(machines=3, founders='01', join_list='12', first='',
                           second='', same_disk=True, interrupts=True)
EVERY_LIST_OF_FOUR = Configuration(machines=4, join_list='23', first='',
                                   second='', same_disk=True)
REPLACEMENT = Configuration(machines=4, join_list='012', replaces='2',
                            first='012', second='012', recorded=True,
                            data_ids=True, interrupts=True)
WITHOUT_DATA_ID = dataclasses.replace(REPLACEMENT, recorded=False)
BARE_RECORD = dataclasses.replace(WITHOUT_DATA_ID, bare_record=True)
SINGLE_FOUNDER = Configuration(machines=3, founders='0', join_list='012',
                               first='012', second='12', interrupts=True,
                               writes=1, epochs=3, wipes=0)
OLD_COPY = Configuration(machines=3, join_list='012', changes=0, writes=1,
                         epochs=3, interrupts=True, wipes=0, reverts=True)
OLD_COPY_OF_FIVE = Configuration(founders='01234', changes=0, writes=1,
                                 wipes=0, reverts=True)
OLD_COPY_WITH_CHANGE = Configuration(changes=1, wipes=0, reverts=True)
OLD_COPY_WITH_EVERY_LIST = Configuration(
    machines=3, join_list='012', first='', second='', min_voters=2,
    recorded=True, interrupts=True, wipes=0, reverts=True)
OLD_COPY_WITH_NEW_VOTER = Configuration(
    machines=4, join_list='23', first='013', second='', min_voters=3,
    recorded=True, interrupts=True, wipes=0, reverts=True)

CHANGES_COMMIT = ['all_changes_commit', 'next_leader_completes_change',
                  'joined_server_leads', 'stored_change_is_withdrawn']
EMPTIED_LEADS = ['emptied_server_leads', 'emptied_server_completes_changes']
REPLACED = ['waiting_voter_is_recorded', 'replacement_leads']
REVERTED = ['committed_entry_is_reverted', 'reverted_server_promises',
            'reverted_server_synchronizes', 'witnesses_end_wait']
STALE_ACKS = ['commit_needs_ack_of_emptied_disk', 'deposed_leader_commits']
AHEAD = ['leader_commits_without_its_disk', 'leader_loses_committed_entry']


def removal(rule: str, configuration: Configuration,
            violation: str = LOST_TRANSACTION) -> Search:
    """Returns the search without a rule. Another search must check the same
    configuration with all rules."""
    return Search('without-' + rule, configuration, (), rule, violation)


SEARCHES: List[Search] = [
    Search('basic', BASIC, CHANGES_COMMIT + EMPTIED_LEADS + STALE_ACKS),
    Search('three-epochs', THREE_EPOCHS, CHANGES_COMMIT + STALE_ACKS),
    Search('write', WRITE, CHANGES_COMMIT + STALE_ACKS + AHEAD),
    Search('interrupted', INTERRUPTED, CHANGES_COMMIT + STALE_ACKS),
    Search('grow-and-shrink', GROW_AND_SHRINK,
           CHANGES_COMMIT + EMPTIED_LEADS + STALE_ACKS),
    Search('five-voters', FIVE_VOTERS,
           ['emptied_server_leads'] + STALE_ACKS + AHEAD),
    Search('every-list', EVERY_LIST, CHANGES_COMMIT + STALE_ACKS),
    Search('every-list-of-four', EVERY_LIST_OF_FOUR,
           CHANGES_COMMIT + STALE_ACKS),
    Search('replacement', REPLACEMENT,
           CHANGES_COMMIT + EMPTIED_LEADS + ['replacement_leads']),
    Search('replacement-without-data-id', WITHOUT_DATA_ID,
           CHANGES_COMMIT + EMPTIED_LEADS + REPLACED),
    Search('replacement-with-bare-record', BARE_RECORD,
           CHANGES_COMMIT + EMPTIED_LEADS + REPLACED),
    Search('single-founder', SINGLE_FOUNDER, CHANGES_COMMIT + AHEAD),
    Search('old-copy', OLD_COPY, REVERTED + AHEAD),
    Search('old-copy-of-five', OLD_COPY_OF_FIVE, REVERTED + AHEAD),
    Search('old-copy-with-change', OLD_COPY_WITH_CHANGE,
           REVERTED + ['all_changes_commit']),
    Search('old-copy-with-every-list', OLD_COPY_WITH_EVERY_LIST,
           REVERTED + ['all_changes_commit']),
    Search('old-copy-with-new-voter', OLD_COPY_WITH_NEW_VOTER,
           REVERTED + ['all_changes_commit']),

    removal('OwnLog', BASIC),
    removal('JointQuorum', BASIC),
    removal('OneRecordAtATime', BASIC),
    removal('Carried', BASIC),
    removal('NotAlone', SINGLE_FOUNDER),
    removal('Leaver', EVERY_LIST),
    removal('Recovering', FIVE_VOTERS),
    removal('BlankWaits', FIVE_VOTERS),
    removal('BlankObserverWaits', BASIC),
    removal('ConfirmPromises', FIVE_VOTERS),
    removal('NewerHistory', BASIC),
    removal('OwnData', REPLACEMENT),
    removal('RecordFirst', WITHOUT_DATA_ID),
    removal('Joining', BASIC, TWO_LEADERS),
    removal('Founders', EVERY_LIST, SECOND_ENSEMBLE),
    removal('KeepCommitted', BASIC),
    removal('RestartWaits', OLD_COPY),
    removal('JoinWaits', OLD_COPY),
    removal('Witnesses', OLD_COPY),
    removal('RunningWitnesses', OLD_COPY),
    removal('CountStored', OLD_COPY),

    # These searches break an assumption that the README states.
    Search('single-founder-emptied',
           dataclasses.replace(SINGLE_FOUNDER, epochs=1, wipes=1),
           violation=SECOND_ENSEMBLE),
    Search('old-copy-of-single-voter',
           dataclasses.replace(OLD_COPY_WITH_EVERY_LIST, min_voters=1),
           violation=LOST_TRANSACTION),
]

# The searches of a run without arguments.
DEFAULT = ['basic', 'old-copy', 'without-BlankWaits', 'without-CountStored']
