using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;

namespace OpSync.Sync.Nodes;

/// <summary>Runs a <see cref="NodeFeed"/>: has each step done, keeps what must outlive the process, and tells the chain where the
/// node stands.</summary>
/// <param name="name">Of the node.</param>
/// <param name="memory">What was kept last.</param>
public sealed class NodeRunner(string name, NodeFeed feed, NodeMemory memory, INodeWorld world)
{
    private static readonly TimeSpan KeepPeriod = TimeSpan.FromMinutes(1);

    /// <summary>The chain hears this often what the client has executed, and that nothing has changed.</summary>
    private static readonly TimeSpan SayPeriod = TimeSpan.FromSeconds(2), SayAgainPeriod = TimeSpan.FromSeconds(30);

    private readonly int _returnsBefore = memory.Returns;
    private Instant _keptAt, _saidAt;
    private ClientWord? _said;

    /// <summary>True if a person has paused the node.</summary>
    public bool IsPaused { get; init; }

    /// <summary>When it was paused or resumed last. A resumed client takes back what it called invalid.</summary>
    public DateTimeOffset PausedAt { get; init; }

    /// <summary>True if it is kept at the safe or the finalized block, and so gets no block that could be wrong.</summary>
    public bool IsKeptSafe { get; init; }

    /// <summary>Goes on until it is stopped, or the world throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            NodeTip? tip = await world.FindTipAsync(stop);   // before each step: the chain may have changed
            NodeStep step = feed.Next(tip, world.Now);
            if (step is NodeStep.Wait wait) await world.WaitAsync(wait, stop);
            else feed.On(await world.DoAsync(step, stop), world.Now);
            await KeepAsync();
            await SayAsync();
        }
    }

    /// <summary>Writes down at once what must not be forgotten, and now and then where the node stands.</summary>
    private Task KeepAsync()
    {
        NodeMemory known = new(
            feed.Head ?? memory.Head,   // while it is away, it is where it was
            feed.Refused, feed is Onlooker ? memory.IsAlone : feed.IsAlone, _returnsBefore + feed.Returns);
        bool isDue = world.Now - _keptAt >= KeepPeriod;
        if ((isDue ? known : known with { Head = memory.Head }) == memory) return Task.CompletedTask;
        (memory, _keptAt) = (known, world.Now);
        return world.KeepAsync(known);
    }

    /// <summary>If others agree with a refusal, the block is wrong for everybody. What any node has executed is right.</summary>
    private Task SayAsync()
    {
        // Who is paused and away is forgotten: so a person silences a client that takes what it should not.
        if (feed.Client is not { } client || (IsPaused && feed.Word.Executed is null)) return Task.CompletedTask;
        bool isJudge = feed is EngineQueue;
        ClientWord word = new(
            name, client, feed.Server?.Address ?? "", feed.Word.Executed, isJudge ? feed.Word.Refused : null,
            Run: $"{feed.Program?.Version} {PausedAt:O} {memory.Returns}", IsWitness: !isJudge || IsKeptSafe);
        TimeSpan pause = word == _said ? SayAgainPeriod : SayPeriod;
        if (_said is not null && _said.Refused == word.Refused && world.Now - _saidAt < pause) return Task.CompletedTask;
        (_said, _saidAt) = (word, world.Now);
        return world.SayAsync(word);
    }
}

/// <summary>What outlives the process of a node. Where to go on, the node itself says.</summary>
/// <param name="Head">Its head, up to a minute old.</param>
/// <param name="Refused">The block that it called invalid.</param>
/// <param name="IsAlone">True if nobody else drove it.</param>
/// <param name="Returns">How often it came back after it could not be reached.</param>
public readonly record struct NodeMemory(BlockId? Head, BlockId? Refused, bool IsAlone, int Returns);

/// <summary>What a <see cref="NodeRunner"/> needs. The grain of a node gives it, and so do the simulated worlds.</summary>
public interface INodeWorld
{
    Instant Now { get; }

    /// <summary>How far the node can be brought now; null if nothing is stored.</summary>
    Task<NodeTip?> FindTipAsync(CancellationToken cancellationToken);

    /// <summary>Waits. News of the chain count from the last <see cref="FindTipAsync"/> on.</summary>
    Task WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken);

    /// <summary>Does any other step.</summary>
    Task<NodeReply> DoAsync(NodeStep step, CancellationToken cancellationToken);

    /// <summary>Writes down.</summary>
    Task KeepAsync(NodeMemory memory);

    /// <summary>Tells the chain. A word may be lost: it is said again soon.</summary>
    Task SayAsync(ClientWord word);
}
