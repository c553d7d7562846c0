using System.Globalization;
using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes;

/// <summary>Run parameters shared by both processes. The chains are derived from them.</summary>
/// <param name="Chains">Number of chains.</param>
/// <param name="BlockMilliseconds">Block time of each chain.</param>
/// <param name="Seconds">Duration of the measurement.</param>
/// <param name="Peers">Peers in the silo's meshes, including the sequencer.</param>
/// <param name="Clients">Number of execution clients that receive the first chain's blocks.</param>
/// <param name="Work">Block execution time of the slowest client, in milliseconds. The others range from 0 to this value.</param>
/// <param name="Genesis">Timestamp of block 0, in Unix seconds.</param>
internal sealed record Load(
    int Chains, int BlockMilliseconds, int Seconds, int Peers, int Clients, int Work = 0, ulong Genesis = 0)
{
    public SampleChain Chain(int index) => new(new SampleChainOptions
    {
        ChainId = SampleChainOptions.DefaultChainId + (ulong)index,
        GenesisTime = Genesis,
        BlockMilliseconds = (ulong)BlockMilliseconds,
        Profile = Clients > 0 ? SampleProfile.Large : SampleProfile.Default,
    });

    public static SampleSequencer Sequencer(SampleChain chain) => new(chain.Spec.ChainId);

    /// <summary>Returns the time at which a block is produced. The chains are staggered.</summary>
    public DateTimeOffset TimeOf(ulong number, int chain) => DateTimeOffset.FromUnixTimeSeconds((long)Genesis)
        .AddMilliseconds((number * (ulong)BlockMilliseconds) + ((double)BlockMilliseconds * chain / Chains));

    public string[] ToArguments()
    {
        long[] numbers = [Chains, BlockMilliseconds, Seconds, Peers, Clients, Work, (long)Genesis];
        return Array.ConvertAll(numbers, static n => n.ToString(CultureInfo.InvariantCulture));
    }

    public static Load Parse(string[] arguments)
    {
        long[] n = Array.ConvertAll(arguments, a => long.Parse(a, CultureInfo.InvariantCulture));
        int At(int i) => i < n.Length ? (int)n[i] : 0;
        return new Load(At(0), At(1), At(2), At(3), At(4), At(5), n.Length > 6 ? (ulong)n[6] : 0);
    }
}
