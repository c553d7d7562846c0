using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Storing;
using OpSync.Sync.Storing;
using Orleans.Storage;

namespace OpSync.Grains.Documents;

/// <summary>The persisted state of a grain.</summary>
internal interface IDocument
{
    /// <summary>Version of the format.</summary>
    static abstract int CurrentVersion { get; }

    /// <summary>The generated JSON metadata of this type.</summary>
    static abstract JsonTypeInfo JsonType { get; }

    /// <summary>Epoch of the latest activation that wrote. Not persisted by grains that send no commands.</summary>
    long Epoch { get => 0; set { } }

    /// <summary>Returns the values that must not be stored unencrypted.</summary>
    IEnumerable<string> GetSecrets() => [];
}

/// <summary>Base class for a grain with one document, which is loaded before the grain activates.</summary>
/// <remarks>
/// Writes are serialized: of two concurrent writes, one would fail, since both expect the same stored version.
/// <code>
/// activation    [ read ── write ── write ── ... ── write ]  a later write fails immediately
/// another one             [ read ── write ...                its write fails the next one above, which ends that activation
/// </code>
/// </remarks>
internal abstract class GrainWithDocument<T>(IPersistentState<StateBlob> state, FencingEpoch epoch)
    : Grain, ILifecycleParticipant<IGrainLifecycle>
    where T : class, IDocument, new()
{
    private static readonly TimeSpan ReminderPeriod = TimeSpan.FromMinutes(1);

    /// <summary>Maximum wait for a reminder update, which the silo that owns the reminder writes.</summary>
    private static readonly TimeSpan ReminderTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Maximum wait for the last write at deactivation. If it succeeds later, the next activation reloads.</summary>
    private static readonly TimeSpan LastWriteTimeout = TimeSpan.FromSeconds(1);

    private readonly UnreadVersions _unread = new();
    private Task _writing = Task.CompletedTask;
    private Task _updatingReminder = Task.CompletedTask;
    private StateBlob _stored = new();   // as last read or written
    private WriteFailureTracker? _failures;
    private bool _isClosed;
    private bool? _hasReminder;   // null if unknown: a previous activation may have left a reminder

    /// <summary>The stored document, including changes that the next write will persist.</summary>
    protected T Document { get; set; } = new();

    /// <summary>Incremented by the first write of this activation.</summary>
    protected FencingEpoch Epoch => epoch;

    /// <summary>
    /// The reminder that activates this grain once a minute, even after its silo has died, and whether it is currently needed.
    /// Each write registers or unregisters it accordingly.
    /// </summary>
    protected virtual (string Name, bool IsNeeded)? Reminder => null;

    /// <summary>
    /// True if the activation continues after a write that was stored but reported as failed, instead of ending at its next
    /// write. It needs an unencrypted document with an epoch.
    /// </summary>
    protected virtual bool SurvivesLostResponses => false;

    /// <summary>Encrypts the document; null for a document without secrets.</summary>
    protected virtual SecretBox? Box => null;

    /// <summary>
    /// True if the document is encrypted with keys that are not available. A write retains it (<see cref="UnreadVersions"/>).
    /// </summary>
    protected bool IsLocked { get; private set; }

    /// <summary>True if the stored document has secrets that an earlier release wrote without a key.</summary>
    protected bool HasUnencryptedSecrets { get; private set; }

    /// <summary>True if the last write failed, so the stored document may be out of date.</summary>
    protected bool HasFailedWrite => _writing.IsFaulted;

    private string Name => this.GetGrainId().ToString();

    private static JsonTypeInfo<T> Json => (JsonTypeInfo<T>)T.JsonType;

    void ILifecycleParticipant<IGrainLifecycle>.Participate(IGrainLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(Document), GrainLifecycleStage.Activate, ReadAsync, EndAsync);

    /// <summary>Returns a document with only what must survive a wrong key, or null. It is stored unencrypted.</summary>
    protected virtual T? GetPublicPart() => null;

    /// <summary>Applies the latest <see cref="GetPublicPart"/>. The document may be empty or older, after a key change.</summary>
    protected virtual void RestorePublicPart(T part)
    {
    }

    /// <summary>Writes the document after all earlier writes have completed, with its content at that time.</summary>
    /// <exception cref="OrleansException">The write failed. If another activation has written, this one deactivates.</exception>
    protected Task WriteAsync()
    {
        return _writing = WriteAfterAsync(_writing);

        async Task WriteAfterAsync(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (_isClosed)
                throw new OrleansException($"This activation of {this.GetGrainId()} has ended and can no longer write.");
            if (epoch.Value == 0) Document.Epoch++;
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(Document, Json);

            // An unencrypted document keeps its version number, so that older versions can read it.
            StateBlob next = Box is { } box
                ? new StateBlob { Version = T.CurrentVersion + 1, Json = box.Encrypt(Name, json, SerializePublicPart()) }
                : new StateBlob { Version = T.CurrentVersion, Json = json };
            next.Json = _unread.AddTo(next.Json);
            try
            {
                await StoreAsync(next, followsFailure: before.IsFaulted);
            }
            catch (InconsistentStateException) when (!_isClosed)
            {
                _isClosed = true;
                epoch.MarkLost();
                DeactivateOnIdle();
                throw;
            }
            catch (Exception e) when (e is not InconsistentStateException)
            {
                _failures?.OnFailure(WriteFailureTracker.GrainState, epoch.Time.GetElapsedTime(0));
                throw;
            }

            _failures?.OnSuccess(WriteFailureTracker.GrainState);
            _stored = next;
            HasUnencryptedSecrets = false;
            IsLocked = false;
            epoch.OnWritten(Document.Epoch);
            if (_isClosed || !_updatingReminder.IsCompleted) return;

            // The document is stored, so the write must not fail because another silo has lost the store.
            _updatingReminder = TryAsync(UpdateReminderAsync());
            await _updatingReminder.WaitAtMostAsync(ReminderTimeout, epoch.Time);
        }
    }

    /// <summary>Awaits a write and suppresses transient failures, which Orleans logs.</summary>
    /// <returns>False if the write failed.</returns>
    protected static async Task<bool> TryAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        // For a write, that indicates a bug.
        catch (Exception e) when (TransientErrors.IsTransient(e) && e is not InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Replaces and persists the document. On failure, restores the previous document and rethrows.</summary>
    protected async Task ReplaceAsync(T next)
    {
        T previous = Document;
        Document = next;
        try
        {
            await WriteAsync();
        }
        catch
        {
            Document = previous;
            throw;
        }
    }

    /// <summary>Deletes the stored document once it is no longer needed. The activation cannot write afterward.</summary>
    protected async Task ClearAsync()
    {
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (_isClosed || !_unread.IsEmpty) return;
        _isClosed = true;
        await state.ClearStateAsync();
    }

    /// <summary>Deletes the versions that could not be decrypted, after an operator has removed their subject.</summary>
    protected Task DeleteUnreadVersionsAsync()
    {
        if (_unread.IsEmpty) return Task.CompletedTask;
        _unread.Clear();
        return WriteAsync();
    }

    /// <summary>Removes a reminder that a failed write may have left behind.</summary>
    protected Task OnReminderAsync() => !IsLocked && Reminder is { IsNeeded: false } ? WriteAsync() : Task.CompletedTask;

    private byte[]? SerializePublicPart() => GetPublicPart() is { } part ? JsonSerializer.SerializeToUtf8Bytes(part, Json) : null;

    private async Task StoreAsync(StateBlob next, bool followsFailure)
    {
        state.State = next;
        try
        {
            await state.WriteStateAsync();
        }
        catch (InconsistentStateException) when (followsFailure && SurvivesLostResponses && epoch.Value > 0)
        {
            // Any other activation would have incremented the epoch.
            await state.ReadStateAsync();
            _stored = state.State;
            if (_isClosed || !HasOwnEpoch(state.State)) throw;

            state.State = next;
            await state.WriteStateAsync();
        }
    }

    private bool HasOwnEpoch(StateBlob stored)
    {
        try
        {
            return stored.Version == T.CurrentVersion && JsonSerializer.Deserialize(stored.Json, Json)?.Epoch == epoch.Value;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private Task ReadAsync(CancellationToken cancellationToken)
    {
        _failures = GrainContext.ActivationServices.GetService<WriteFailureTracker>();
        _stored = state.State;
        if (!state.RecordExists || state.State is { Version: 0, Json: [] }) return Task.CompletedTask;
        if (state.State.Version > T.CurrentVersion + (Box is null ? 0 : 1))
        {
            throw new InvalidOperationException($"The stored {typeof(T).Name} has version {state.State.Version}; "
                + $"this build supports up to {T.CurrentVersion}. Run a newer version of OpSync.");
        }

        byte[]? json = Box is { } box ? _unread.Read(box, Name, state.State.Json) : state.State.Json;
        IsLocked = json is null;
        if (json is not null) Document = Parse(json);
        HasUnencryptedSecrets = state.State.Version <= T.CurrentVersion && Document.GetSecrets().Any();
        if (Box is not null && SecretBox.FindPublicPart(state.State.Json) is { } part) RestorePublicPart(Parse(part));
        return Task.CompletedTask;

        static T Parse(byte[] json) =>
            JsonSerializer.Deserialize(json, Json) ?? throw new JsonException($"The stored {typeof(T).Name} is null.");
    }

    /// <summary>Waits for the last write. Background work may outlive the activation, but can no longer write.</summary>
    private async Task EndAsync(CancellationToken cancellationToken)
    {
        await _writing.WaitAtMostAsync(LastWriteTimeout, epoch.Time, cancellationToken);
        _isClosed = true;

        // A migration carries the state in place of a read, so it must not contain a change whose write has failed.
        if (_writing.IsCompleted) state.State = _stored;
    }

    /// <summary>Brings the reminder up to date. After a failure, the next write retries.</summary>
    private async Task UpdateReminderAsync()
    {
        while (!_isClosed && Reminder is var (name, isNeeded) && isNeeded != _hasReminder)
        {
            _hasReminder = null;
            if (isNeeded) await this.RegisterOrUpdateReminder(name, ReminderPeriod, ReminderPeriod);
            else if (await this.GetReminder(name) is { } reminder) await this.UnregisterReminder(reminder);
            _hasReminder = isNeeded;
        }
    }
}
