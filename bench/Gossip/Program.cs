using System.Diagnostics;
using OpSync.Bench.Gossip;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Multiaddrs;

// A silo in its own process receives 30 kB blocks from a sequencer and relays them to the other peers in its mesh.
// With clients, blocks are 60 kB and the silo also drives the clients.
const string Usage = """
    usage: [MODE] CHAINS BLOCK-MILLISECONDS SECONDS PEERS [CLIENTS [WORK]], such as 1 200 60 8, or plain 1 200 60 1 40
      sole      the clients have "driver": "opsync"
      failover  the clients have their own driver, which stops during the warm-up
      plain     a minimal program makes the same two calls per block instead of a silo
    """;
switch (args)
{
    case ["silo" or "sole-silo", string directory, .. string[] load]:
        return await SiloRun.RunAsync(Load.Parse(load), directory, isSoleDriver: args[0] == "sole-silo");
    case ["post", _, .. string[] load]:
        return await PlainRun.RunAsync(Load.Parse(load));
    case ["plain" or "sole" or "failover", .. { Length: 5 or 6 } load]:
        string part = args[0] switch { "plain" => "post", "sole" => "sole-silo", _ => "silo" };
        return await MeasureAsync(part, Load.Parse(load), failsOver: args[0] == "failover");
    case [[>= '0' and <= '9', ..], .. { Length: >= 3 and <= 5 }]:
        return await MeasureAsync("silo", Load.Parse(args), failsOver: false);
    default:
        Console.Error.WriteLine(Usage);
        return 2;
}

static async Task<int> MeasureAsync(string part, Load load, bool failsOver)
{
    load = load with { Genesis = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() };
    string directory = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
    string program = Path.Combine(AppContext.BaseDirectory, "OpSync.Bench.Gossip.dll");
    ProcessStartInfo start = new("dotnet", ["exec", program, part, directory, .. load.ToArguments()])
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
    };
    using Process silo = Process.Start(start)!;
    SampleChain[] chains = [.. Enumerable.Range(0, load.Chains).Select(load.Chain)];
    string[] topics = [.. chains.SelectMany(c => BlockTopic.Versions.Select(v => BlockTopic.Name(c.Spec.ChainId, v)))];
    List<MeshPeer> peers = [.. Enumerable.Range(0, load.Peers).Select(_ => new MeshPeer(chains[0].Spec, topics))];
    using CancellationTokenSource ended = new();
    using FedClients clients = new() { HasOwnDriver = failsOver };
    silo.StandardInput.AutoFlush = true;
    using TextWriter input = TextWriter.Synchronized(silo.StandardInput);
    TextWriter? plain = part == "post" ? input : null;
    try
    {
        string? outputLine = await silo.StandardOutput.ReadLineAsync();
        if (plain is null)
        {
            if (!Multiaddr.TryParse(outputLine ?? "", out Multiaddr? address))
                throw new IOException($"The silo said: {outputLine}");
            foreach (MeshPeer peer in peers) await peer.DialAsync(address);
        }

        Task[] sequencers = [.. chains.Select((c, i) => Task.Run(() => SequenceAsync(
            load, c, i, peers[0], i == 0 ? clients : null, plain, ended.Token)))];
        if (load.Clients > 0) await Task.Delay(TimeSpan.FromSeconds(5));   // wait for a block that the clients can start at
        await input.WriteLineAsync(string.Join(' ', clients.Start(chains[0].Spec.ChainId, load)));
        if (failsOver) await Task.Delay(load.WarmUp / 2);
        clients.HasOwnDriver = false;
        while (await silo.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line == SiloRun.Measuring) clients.Begin();
            else if (line != SiloRun.Quiet) Console.WriteLine(line);
            else
            {
                await ended.CancelAsync();
                clients.Print();
            }
        }

        await Task.WhenAll(sequencers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await silo.WaitForExitAsync();
        return silo.ExitCode;
    }
    finally
    {
        if (!silo.HasExited) silo.Kill();
        foreach (MeshPeer peer in peers) await peer.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }
}

static async Task SequenceAsync(
    Load load, SampleChain chain, int index, MeshPeer peer, FedClients? clients, TextWriter? plain,
    CancellationToken cancellationToken)
{
    using SampleSequencer sequencer = Load.Sequencer(chain);
    DateTimeOffset begin = TimeProvider.System.GetUtcNow();
    foreach (SampleBlock block in chain.Blocks(long.MaxValue))
    {
        DateTimeOffset due = load.TimeOf(block.Facts.Number, index);
        if (due < begin) continue;   // due before the run started
        byte[] message = sequencer.ToMessage(block);   // sign in advance, to leave the CPU to the silo
        string? call = plain is null ? null : PlainRun.WriteCall(block);
        if (due - TimeProvider.System.GetUtcNow() is { Ticks: > 0 } wait) await Task.Delay(wait, cancellationToken);
        clients?.Sent(block);
        if (plain is not null) await plain.WriteLineAsync(call);
        else await peer.PublishAsync(BlockTopic.Name(chain.Spec.ChainId, block.Facts.Version), message);
    }
}
