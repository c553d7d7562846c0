using System.Diagnostics;
using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Bench.Processes;

/// <summary>The result of a run with clients.</summary>
/// <param name="Head">Time until a block is a client's head.</param>
/// <param name="Calls">Calls per block and client.</param>
/// <param name="Cpu">Processor time of the measured process per block, in milliseconds.</param>
internal readonly record struct RunResult(Percentiles Head, double Calls, double Cpu);

/// <summary>One run. This process hosts the sequencer, the mesh peers and the clients.</summary>
internal static class Measurement
{
    /// <summary>Unmeasured time for JIT compilation and mesh formation in a run without clients.</summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(8);

    public static async Task<RunResult> RunAsync(Mode mode, Load load, string? program = null)
    {
        load = load with { Genesis = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() };
        SampleChain[] chains = [.. Enumerable.Range(0, load.Chains).Select(load.Chain)];
        string[] topics = [.. chains.SelectMany(c => BlockTopic.Versions.Select(v => BlockTopic.Name(c.Spec.ChainId, v)))];
        using FedClients clients = new() { HasOwnDriver = mode == Mode.Failover };
        using MeasuredProcess child = new(mode, load, program);
        using CancellationTokenSource ended = new();
        List<MeshPeer> peers = [.. Enumerable.Range(0, load.Peers).Select(_ => new MeshPeer(chains[0].Spec, topics))];
        Task sequencers = Task.CompletedTask;
        try
        {
            if (mode != Mode.Plain)
            {
                string line = await child.ReadLineAsync();
                if (!Multiaddr.TryParse(line, out Multiaddr? address)) throw new IOException($"Expected an address: {line}");
                foreach (MeshPeer peer in peers) await peer.DialAsync(address);
            }

            sequencers = Task.WhenAll(chains.Select((c, i) => Task.Run(() => SequenceAsync(
                load, c, i, peers[0], i == 0 ? clients : null, mode == Mode.Plain ? child.Input : null, ended.Token))));
            await child.WaitUntilReadyAsync();
            await child.Input.WriteLineAsync(string.Join(' ', clients.Start(chains[0].Spec.ChainId, load)));
            await child.WaitUntilReadyAsync();
            PrintLine($"warming up");
            clients.HasOwnDriver = false;
            await (load.Clients > 0 ? clients.WarmUpAsync().WaitAsync(MeasuredProcess.PhaseTimeout) : Task.Delay(WarmUp));
            return await MeasureAsync(load, child, clients, ended);
        }
        finally
        {
            await ended.CancelAsync();
            await sequencers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (MeshPeer peer in peers) await peer.DisposeAsync();
        }
    }

    public static void PrintLine(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    private static async Task<RunResult> MeasureAsync(
        Load load, MeasuredProcess child, FedClients clients, CancellationTokenSource ended)
    {
        PrintLine($"measuring for {load.Seconds} s");
        await child.Input.WriteLineAsync(MeasuredProcess.Measure);
        clients.Begin();
        (TimeSpan before, long calls, long began) = (child.ProcessorTime, clients.Calls, Stopwatch.GetTimestamp());
        await Task.Delay(TimeSpan.FromSeconds(load.Seconds));
        (TimeSpan used, TimeSpan took) = (child.ProcessorTime - before, Stopwatch.GetElapsedTime(began));
        double blocks = took.TotalMilliseconds / load.BlockMilliseconds;
        double callsPerBlock = (clients.Calls - calls) / blocks / load.Clients;
        Percentiles head = load.Clients > 0 ? await clients.EndAsync() : default;
        await child.Input.WriteLineAsync(MeasuredProcess.Stop);
        await child.WaitUntilReadyAsync();
        await ended.CancelAsync();

        PrintLine($"processor: {100 * (used / took):0.0} % of a core");
        if (load.Clients == 0)
        {
            // Subtract the silo's idle load, such as timers, from the cost per block.
            await Task.Delay(IdleTime);
            before = child.ProcessorTime;
            await Task.Delay(IdleTime);
            double idle = (child.ProcessorTime - before) / IdleTime;
            PrintLine($"processor without blocks: {100 * idle:0.0} % of a core");
            used -= idle * took;
        }
        else PrintLine($"calls per block and client: {callsPerBlock:0.00}");

        double cpu = used.TotalMilliseconds / blocks / load.Chains;
        PrintLine($"processor time per block: {cpu:0.00} ms");
        PrintLine($"resident memory: {child.Memory.Now} MiB, at most {child.Memory.Peak} MiB");
        return new RunResult(head, callsPerBlock, cpu);
    }

    private static async Task SequenceAsync(
        Load load, SampleChain chain, int index, MeshPeer peer, FedClients? clients, TextWriter? plain,
        CancellationToken cancellationToken)
    {
        using SampleSequencer sequencer = Load.Sequencer(chain);
        DateTimeOffset begin = TimeProvider.System.GetUtcNow();
        foreach (SampleBlock block in chain.Blocks(long.MaxValue))
        {
            DateTimeOffset due = load.TimeOf(block.Facts.Number, index);
            if (due < begin) continue;   // due before the run started
            byte[] message = sequencer.ToMessage(block);
            string? call = plain is null ? null : PlainRun.WriteCall(block);
            await WaitUntilAsync(due);
            clients?.Sent(block);
            if (plain is not null) await plain.WriteLineAsync(call, CancellationToken.None);
            else await peer.PublishAsync(BlockTopic.Name(chain.Spec.ChainId, block.Facts.Version), message);

            // Building the next block immediately would take a core from the delivery of this one.
            await WaitUntilAsync(due.AddMilliseconds(0.8 * load.BlockMilliseconds));
        }

        Task WaitUntilAsync(DateTimeOffset time) =>
            Task.Delay(TimeSpan.FromTicks(Math.Max(0, (time - TimeProvider.System.GetUtcNow()).Ticks)), cancellationToken);
    }
}
