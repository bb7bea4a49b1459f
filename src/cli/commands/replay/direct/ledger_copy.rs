//! Reports that a replay copies the entries of `--ledger-file` into the shared ledger.

use redrive_brokers::interface::LedgerState;

use crate::cli::flags::queue_access::ChosenQueue;

async fn read_ledger(chosen: &ChosenQueue) -> Option<LedgerState> {
    let client = chosen.broker.client();
    chosen.stop.run_until_cancelled(client.storage().ledger(&chosen.queue.name)).await?.ok()?
}

/// Returns whether a copy is due.
pub(super) async fn announce(chosen: &ChosenQueue) -> bool {
    let Some(note) = read_ledger(chosen).await.as_ref().and_then(LedgerState::copy_note) else {
        return false;
    };
    eprintln!("note: {note}");
    true
}

/// Prints nothing unless the shared ledger has all entries.
pub(super) async fn report(chosen: &ChosenQueue) {
    if let Some(LedgerState { file: Some(file), name, only_in_file: 0, .. }) = read_ledger(chosen).await {
        eprintln!("note: copied {file:?} into the ledger {name:?}: this topic no longer needs the file");
    }
}
