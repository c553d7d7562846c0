using OpSync.Conventions.Sources;
using Xunit;

namespace OpSync.Conventions.Grains;

public class CallTableTests
{
    private static readonly SourceFile[] Contracts =
    [
        new("src/Contracts/Ranges/ISyncRangeGrain.cs", """
            public interface ISyncRangeGrain : IGrainWithStringKey
            {
                Task<RangeStatus> GetStatus();
                [OneWay] Task Deliver(Report report);
                [OneWay]
                [Alias("a")]
                Task Arrived(Report report);
            }
            public static class Key { public static ISyncRangeGrain GetRange(this IGrainFactory grains, string id) => x; }
            """),
        new("src/Contracts/Ranges/IChainGrain.cs", """
            public interface IChainGrain { [Alias("x"), OneWay] Task Report(int x); Task Ask(); }
            public static class Key { public static IChainGrain GetChain(this IGrainFactory grains, ulong id) => x; }
            """),
        new("src/Contracts/Peers/IPeerGrain.cs", """
            public static class Key { public static IPeerGrain GetPeer(this IGrainFactory grains, string id) => x; }
            """),
    ];

    [Fact]
    public void Grain_calls_match_the_call_table() =>
        Faults.None(CallTable.Faults(new CallReader(
            [.. SourceTree.CSharp("src/Grains"), .. SourceTree.CSharp("src/Modules")], SourceTree.CSharp("src/Contracts"))));

    [Fact]
    public void Awaited_grain_calls_in_the_call_table_form_no_cycle() => Assert.Null(CallTable.FindCircle());

    [Theory]
    [InlineData("ChainGrain", "await GrainFactory.GetRange(key).GetStatus();")]
    [InlineData("SyncRangeGrain", "await Task.WhenAll(f.GetPeer(a).Ask(x), f.GetGrain<IBlockGrain>(1).Promote());")]
    [InlineData("SyncRangeGrain", "_ = GrainFactory.GetChain(key).Report(1);")]
    [InlineData("PeerGrain", "IChainGrain chain = GrainFactory.GetChain(key); await store.Write(); _ = chain.Report(r);")]
    [InlineData("PeerGrain", "GrainFactory.GetChain(Key(a, (b))).Report(2).Ignore();")]
    [InlineData("PeerGrain", "IChainGrain Chain(string key) => f.GetChain(key); void F() { _ = Chain(k).Report(r); }")]
    [InlineData("BlockReaderGrain", "// GrainFactory.GetRange(1).Read();")]
    public void Call_in_the_table_is_allowed(string grain, string body) => Assert.Empty(FaultsOf(grain, body));

    [Theory]
    [InlineData("ChainGrain", "await GrainFactory.GetChain(key).Ask();")]
    [InlineData("ChainGrain", "GrainFactory.GetGrain(typeof(IBlockGrain), key);")]
    [InlineData("SyncRangeGrain", "await GrainFactory.GetRange(other).GetStatus();")]
    [InlineData("SyncRangeGrain", "await GrainFactory.GetChain(key).Report(1);")]
    [InlineData("SyncRangeGrain", "_ = GrainFactory.GetGrain<IChainGrain>(key).Ask();")]
    [InlineData("PeerGrain", "await GrainFactory.GetPeer(other).Ask(x);")]
    [InlineData("PeerGrain", "var status = GrainFactory.GetRange(key).GetStatus();")]
    [InlineData("PeerGrain", "private readonly ISyncRangeGrain _range; async Task F() { await _range.Deliver(r); }")]
    [InlineData("PeerGrain", "private ISyncRangeGrain Range(string key) => x; Task F() => Range(G(k)).GetStatus();")]
    [InlineData("BlockReaderGrain", "await GrainFactory.GetRange(1).Read();")]
    [InlineData("AuditGrain", "")]
    public void Call_missing_from_the_table_is_detected(string grain, string body) => Assert.NotEmpty(FaultsOf(grain, body));

    [Theory]
    [InlineData("ChainGrain", false)]
    [InlineData("PeerGrain", true)]
    public void Helper_calls_are_attributed_to_the_grains_that_use_the_helper(string user, bool found)
    {
        SourceFile[] grains =
        [
            new("src/Grains/X/Helper.cs", "internal sealed class Helper { void F() => factory.GetPeer(k).Ask(); }"),
            new("src/Grains/X/Between.cs", "internal sealed class Between(Helper helper);"),
            Grain(user, "private readonly Between _between;"),
        ];
        Assert.Equal(found, Forbidden(grains).Any());
    }

    [Fact]
    public void Unused_table_entry_is_detected() =>
        Assert.Contains(CallTable.Faults(new CallReader([Grain("HeadGrain", "")], Contracts)), IsUnused);

    private static IEnumerable<string> FaultsOf(string grain, string body) => Forbidden([Grain(grain, body)]);

    private static IEnumerable<string> Forbidden(SourceFile[] grains) =>
        CallTable.Faults(new CallReader(grains, Contracts)).Where(static f => !IsUnused(f));

    private static bool IsUnused(string fault) => fault.Contains("no call was found", StringComparison.Ordinal);

    /// <param name="body">Members if it starts with <c>private</c>, otherwise statements.</param>
    private static SourceFile Grain(string name, string body)
    {
        string members = body.StartsWith("private", StringComparison.Ordinal) ? body : $"async Task Run()\n{{\n{body}\n}}";
        return new($"src/Grains/X/{name}.cs", $"internal sealed class {name} : Grain\n{{\n{members}\n}}\n");
    }
}
