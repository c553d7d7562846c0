using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>How long a node waits for a fencing write.</summary>
public sealed class NodeProgressWriterTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private readonly FakeTime _time = new();
    private readonly FencingEpoch _epoch;
    private readonly NodeProgressWriter _writer;
    private readonly List<TaskCompletionSource<bool>> _writes = [];
    private bool _isStoreDown;

    public NodeProgressWriterTests()
    {
        _epoch = new FencingEpoch(_time);
        _writer = new NodeProgressWriter(_epoch, BeginWrite, () => _isStoreDown, _time);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 5)]
    public async Task Node_waits_longer_after_a_freeze_so_that_its_silo_can_learn_of_an_eviction(bool wasFrozen, int seconds)
    {
        if (wasFrozen) Run();
        _time.Advance(FencingEpoch.FrozenAfter);

        Assert.Equal(TimeSpan.FromSeconds(seconds), await AdvanceUntilConfirmedAsync(_writer.ConfirmOwnershipAsync(Token)));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 5)]
    public async Task Known_store_outage_ends_the_wait_after_activation_but_not_after_a_freeze(bool wasFrozen, int seconds)
    {
        _isStoreDown = true;
        if (wasFrozen) Run();
        _time.Advance(FencingEpoch.FrozenAfter);

        Assert.Equal(TimeSpan.FromSeconds(seconds), await AdvanceUntilConfirmedAsync(_writer.ConfirmOwnershipAsync(Token)));
    }

    [Fact]
    public async Task Node_resumes_once_the_document_is_stored_although_the_reminder_update_hangs()
    {
        ValueTask<bool> confirming = _writer.ConfirmOwnershipAsync(Token);

        _epoch.OnWritten(1);

        Assert.Equal(Step, await AdvanceUntilConfirmedAsync(confirming));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Late_response_to_a_write_from_before_a_freeze_does_not_end_the_wait(bool isStored)
    {
        Run();
        _writer.RequestWrite();
        _time.Advance(TimeSpan.FromMinutes(1));

        if (isStored) _epoch.OnWritten(1);
        _writes[0].SetResult(isStored);

        Assert.Equal(TimeSpan.FromSeconds(5), await AdvanceUntilConfirmedAsync(_writer.ConfirmOwnershipAsync(Token)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Write_after_a_freeze_decides_ownership_without_further_delay(bool isOwner)
    {
        Run();
        _time.Advance(FencingEpoch.FrozenAfter);
        ValueTask<bool> confirming = _writer.ConfirmOwnershipAsync(Token);

        if (!isOwner) _epoch.MarkLost();
        Assert.Single(_writes).SetResult(isOwner);

        Assert.Equal(isOwner, await confirming);
    }

    [Fact]
    public async Task Write_that_hangs_is_not_taken_for_a_freeze()
    {
        Run();
        _writer.RequestWrite();
        for (int tick = 0; tick < 10; tick++)
        {
            _time.Advance(TimeSpan.FromSeconds(2));
            _writer.OnTick();
        }

        Assert.Equal(TimeSpan.Zero, await AdvanceUntilConfirmedAsync(_writer.ConfirmOwnershipAsync(Token)));
    }

    /// <summary>Simulates a node that has stored its epoch and is running.</summary>
    private void Run()
    {
        _epoch.OnWritten(1);
        _writer.OnTick();
    }

    private Task<bool> BeginWrite()
    {
        _writes.Add(new TaskCompletionSource<bool>());
        return _writes[^1].Task;
    }

    private async Task<TimeSpan> AdvanceUntilConfirmedAsync(ValueTask<bool> confirming)
    {
        TimeSpan began = _time.Elapsed;
        Task<bool> confirmed = confirming.AsTask();
        while (await Task.WhenAny(confirmed, _time.WhenArmedAsync(1, Token)) != confirmed) _time.Advance(Step);
        Assert.True(await confirmed);
        return _time.Elapsed - began;
    }
}
