using Orleans.Storage;
using Xunit;

namespace OpSync.Storage.Tests;

/// <summary>Grain storage as Orleans sees it, over every database.</summary>
public abstract class GrainStorageContract : IAsyncLifetime
{
    private const string Name = "ledger";

    private static readonly GrainId Grain = GrainId.Create("peer", "16Uiu2HAm");

    public sealed class Persisted
    {
        public int Version { get; set; }

        public byte[] Json { get; set; } = [];
    }

    public sealed class Shapeless
    {
        public string Text { get; set; } = "";
    }

    protected IGrainStorage Storage { get; private set; } = null!;

    /// <summary>Opens the storage: empty the first time, and with its previous content afterward.</summary>
    protected abstract ValueTask<IGrainStorage> OpenAsync();

    public async ValueTask InitializeAsync() => await ReopenAsync();

    public abstract ValueTask DisposeAsync();

    [Fact]
    public async Task State_is_read_as_written_after_a_restart()
    {
        GrainState<Persisted> written = New(version: -3, json: [.. "{}"u8]);
        await Storage.WriteStateAsync(Name, Grain, written);
        Assert.True(written.RecordExists);
        await ReopenAsync();

        GrainState<Persisted> read = New(version: 1, json: [1]);
        await Storage.ReadStateAsync(Name, Grain, read);
        Assert.Equal(
            (-3, "{}", written.ETag, true),
            (read.State!.Version, System.Text.Encoding.UTF8.GetString(read.State.Json), read.ETag, read.RecordExists));
    }

    [Fact]
    public async Task Absent_state_is_read_as_a_new_one()
    {
        GrainState<Persisted> state = New(version: 5, json: [1]);
        await Storage.WriteStateAsync("other", Grain, New(version: 6, json: [2]));
        await Storage.WriteStateAsync(Name, GrainId.Create("peer", "other"), New(version: 6, json: [2]));
        await Storage.ReadStateAsync(Name, Grain, state);
        Assert.Equal((0, 0, null, false), (state.State!.Version, state.State.Json.Length, state.ETag, state.RecordExists));
    }

    [Fact]
    public async Task State_is_read_as_written_under_its_own_key_only()
    {
        (string Name, GrainId Grain)[] all =
        [
            .. new[]
            {
                "10", "0010", "a", "A", "beef", "BEEF", "0", "/", "10/beef", "10+x", "1|2",
                "c2fcd4a8b29c4ab8a7a4e3f1d2c3b4a5", "C2FCD4A8B29C4AB8A7A4E3F1D2C3B4A5"
            }
                .Select(key => (Name, GrainId.Create("peer", key))),
            ("score", GrainId.Create("peer", "10")), (Name, GrainId.Create("range", "10")),
        ];
        for (int i = 0; i < all.Length; i++) await Storage.WriteStateAsync(all[i].Name, all[i].Grain, New(i, []));
        for (int i = 0; i < all.Length; i++) Assert.Equal(i, (await ReadAsync(all[i].Name, all[i].Grain)).State!.Version);
    }

    [Fact]
    public async Task Write_and_clear_with_a_stale_etag_fail_and_report_both_etags()
    {
        GrainState<Persisted> mine = New(1, [1]);
        await Storage.WriteStateAsync(Name, Grain, mine);
        GrainState<Persisted> stale = await ReadAsync(Name, Grain);
        await Storage.WriteStateAsync(Name, Grain, mine);

        InconsistentStateException write = await Assert.ThrowsAsync<InconsistentStateException>(
            () => Storage.WriteStateAsync(Name, Grain, stale));
        Assert.Equal((mine.ETag, stale.ETag), (write.StoredEtag, write.CurrentEtag));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.ClearStateAsync(Name, Grain, stale));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.WriteStateAsync(Name, Grain, New(1, [3])));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.ClearStateAsync(Name, Grain, New(1, [3])));
        Assert.Equal([1], (await ReadAsync(Name, Grain)).State!.Json);
    }

    [Fact]
    public async Task Cleared_state_is_gone_and_can_be_written_again()
    {
        GrainState<Persisted> state = New(1, [1]);
        await Storage.WriteStateAsync(Name, Grain, state);
        await Storage.ClearStateAsync(Name, Grain, state);
        Assert.Equal((0, null, false), (state.State!.Version, state.ETag, state.RecordExists));
        Assert.False((await ReadAsync(Name, Grain)).RecordExists);
        await Storage.ClearStateAsync(Name, Grain, state);   // not a conflict
        await Storage.WriteStateAsync(Name, Grain, state);
        Assert.True(state.RecordExists);
    }

    [Fact]
    public async Task State_cleared_and_rewritten_rejects_a_write_with_the_etag_from_before_the_clear()
    {
        GrainState<Persisted> state = New(1, [1]);
        await Storage.WriteStateAsync(Name, Grain, state);
        GrainState<Persisted> old = await ReadAsync(Name, Grain);
        await Storage.ClearStateAsync(Name, Grain, state);
        await ReopenAsync();
        await Storage.WriteStateAsync(Name, Grain, state);
        await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.WriteStateAsync(Name, Grain, old));
    }

    [Fact]
    public async Task One_of_many_racing_writers_wins_each_version()
    {
        GrainState<Persisted>[] writers = [.. Enumerable.Range(0, 20).Select(i => New(i, []))];
        for (int round = 0; round < 3; round++)
        {
            bool[] won = await Task.WhenAll(writers.Select(TryWriteAsync));
            int winner = Assert.Single(Enumerable.Range(0, writers.Length), i => won[i]);
            Assert.Equal(winner, (await ReadAsync(Name, Grain)).State!.Version);
            foreach (GrainState<Persisted> writer in writers) writer.ETag = writers[winner].ETag;
        }
    }

    [Fact]
    public async Task Concurrently_queued_writes_all_survive_a_restart()
    {
        const int count = 1_000;   // more than the number of connections or queue slots
        await Task.WhenAll(
            Enumerable.Range(0, count).Select(i => Storage.WriteStateAsync(Name, GrainId.Create("peer", $"{i}"), New(i, []))));
        await ReopenAsync();
        for (int i = 0; i < count; i++) Assert.Equal(i, (await ReadAsync(Name, GrainId.Create("peer", $"{i}"))).State!.Version);
    }

    [Fact]
    public async Task Oversized_write_is_rejected() => await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
        () => Storage.WriteStateAsync(Name, Grain, New(1, new byte[IStateStore.PayloadMax])));

    [Fact]
    public async Task State_of_an_unsupported_type_is_rejected()
    {
        Exception e = await Assert.ThrowsAnyAsync<Exception>(
            () => Storage.WriteStateAsync(Name, Grain, new GrainState<Shapeless> { State = new Shapeless() }));
        Assert.IsType<NotSupportedException>(e.GetBaseException());
    }

    protected static GrainState<Persisted> New(int version, byte[] json) =>
        new() { State = new Persisted { Version = version, Json = json } };

    protected async Task<GrainState<Persisted>> ReadAsync(string name, GrainId grain)
    {
        GrainState<Persisted> state = New(-1, []);
        await Storage.ReadStateAsync(name, grain, state);
        return state;
    }

    protected async Task ReopenAsync() => Storage = await OpenAsync();

    private async Task<bool> TryWriteAsync(GrainState<Persisted> state)
    {
        try
        {
            await Storage.WriteStateAsync(Name, Grain, state);
            return true;
        }
        catch (InconsistentStateException)
        {
            return false;
        }
    }
}
