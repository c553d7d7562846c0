using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OpSync.Contracts.Storing;
using Orleans.Storage;

namespace OpSync.Grains.Documents;

/// <summary>What a grain persists.</summary>
internal interface IDocument
{
    /// <summary>Version of the format.</summary>
    static abstract int CurrentVersion { get; }

    /// <summary>Epoch of the latest activation that wrote. Where nobody is commanded, none is kept.</summary>
    long Epoch { get => 0; set { } }
}

/// <summary>A grain with one document, which has been read before the grain activates.</summary>
/// <remarks>
/// Writes come one after the other: of two at once, one would fail, since both expect the same stored version.
/// <code>
/// activation    [ read ── write ── write ── ... ── write ]  a later write fails at once
/// another one             [ read ── write ...                its write makes the next one above fail, and that activation end
/// </code>
/// </remarks>
internal abstract class GrainWithDocument<T>(IPersistentState<StateBlob> state, FencingEpoch epoch)
    : Grain, ILifecycleParticipant<IGrainLifecycle>
    where T : class, IDocument, new()
{
    private static readonly TimeSpan ReminderPeriod = TimeSpan.FromMinutes(1);

    private Task _writing = Task.CompletedTask;
    private bool _isClosed;
    private bool? _hasReminder;   // null: unknown, since a former activation may have left a reminder

    /// <summary>What is stored, or is to be with the next write.</summary>
    protected T Document { get; set; } = new();

    /// <summary>Raised by the first write of this activation.</summary>
    protected FencingEpoch Epoch => epoch;

    /// <summary>The reminder that wakes this grain once a minute, also after its silo has died, and whether it is needed now.
    /// Each write brings it up to date.</summary>
    protected virtual (string Name, bool IsNeeded)? Reminder => null;

    /// <summary>What seals the document; null for one without secrets.</summary>
    protected virtual SecretBox? Box => null;

    /// <summary>True if the document is sealed with keys that are gone. It stays as it is until another one is written.</summary>
    protected bool IsLocked { get; private set; }

    /// <summary>True if the last write failed, so that the stored document may lack something.</summary>
    protected bool HasFailedWrite => _writing.IsFaulted;

    private string Name => this.GetGrainId().ToString();

    private static JsonTypeInfo<T> Json => (JsonTypeInfo<T>)StateJson.Default.GetTypeInfo(typeof(T))!;

    void ILifecycleParticipant<IGrainLifecycle>.Participate(IGrainLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(Document), GrainLifecycleStage.Activate, ReadAsync, EndAsync);

    /// <summary>Writes the document as it is once all earlier writes are over.</summary>
    /// <exception cref="OrleansException">It could not be written. If another activation has written, this one ends.</exception>
    protected Task WriteAsync()
    {
        return _writing = WriteAfterAsync(_writing);

        async Task WriteAfterAsync(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (_isClosed) throw new OrleansException($"This activation of {this.GetGrainId()} has ended, and writes no more.");
            if (epoch.Value == 0) Document.Epoch++;
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(Document, Json);

            // One that is not sealed is as former versions have it, and they read it.
            (state.State.Version, state.State.Json) = Box is { HasKeys: true } box
                ? (T.CurrentVersion + 1, box.Encrypt(Name, json)) : (T.CurrentVersion, json);
            try
            {
                await state.WriteStateAsync();
            }
            catch (InconsistentStateException) when (!_isClosed)
            {
                _isClosed = true;
                epoch.MarkLost();
                DeactivateOnIdle();
                throw;
            }

            IsLocked = false;
            epoch.OnWritten(Document.Epoch);
            await UpdateReminderAsync();
        }
    }

    /// <summary>Waits for a write, and lets the caller go on if that fails. Orleans logs why.</summary>
    /// <returns>False if it failed.</returns>
    protected static async Task<bool> TryAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) && e is not InvalidOperationException)   // of a write, that is a fault of ours
        {
            return false;
        }
    }

    /// <summary>Writes another document. If that fails, the former one stays, and the caller hears of it.</summary>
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

    /// <summary>Deletes what is stored: nobody will ask for it any more. The activation may write no more then.</summary>
    protected async Task ClearAsync()
    {
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (_isClosed) return;
        _isClosed = true;
        await state.ClearStateAsync();
    }

    /// <summary>A write that failed may have left a reminder that nobody needs.</summary>
    protected Task OnReminderAsync() => Reminder is { IsNeeded: false } ? WriteAsync() : Task.CompletedTask;

    private Task ReadAsync(CancellationToken cancellationToken)
    {
        if (!state.RecordExists || state.State.Version == 0) return Task.CompletedTask;
        if (state.State.Version > T.CurrentVersion + (Box is null ? 0 : 1))
        {
            throw new InvalidOperationException($"The stored {typeof(T).Name} has version {state.State.Version}; "
                + $"this program knows up to {T.CurrentVersion}. Run the newer program.");
        }

        byte[]? json = state.State.Json;
        IsLocked = Box?.TryDecrypt(Name, json, out json) == false;
        if (json is not null) Document = JsonSerializer.Deserialize(json, Json) ?? Document;
        return Task.CompletedTask;
    }

    /// <summary>Waits for the last write. Background work may outlive the activation, but it may write no more.</summary>
    private async Task EndAsync(CancellationToken cancellationToken)
    {
        await _writing.WaitAsync(cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _isClosed = true;
    }

    private async Task UpdateReminderAsync()
    {
        if (Reminder is not var (name, isNeeded) || isNeeded == _hasReminder) return;
        if (isNeeded) await this.RegisterOrUpdateReminder(name, ReminderPeriod, ReminderPeriod);
        else if (await this.GetReminder(name) is { } reminder) await this.UnregisterReminder(reminder);
        _hasReminder = isNeeded;
    }
}
