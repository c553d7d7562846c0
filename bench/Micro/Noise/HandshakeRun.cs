using System.Diagnostics;
using System.Globalization;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Noise;

namespace OpSync.Bench.Micro.Noise;

/// <summary>
/// Measures Noise handshakes (both sides) and identity signatures on one thread. The argument is the seconds per measurement.
/// Measures CPU time, so other programs do not affect the result.
/// </summary>
internal static class HandshakeRun
{
    private static readonly byte[] Payload = new byte[104];

    public static int Run(string[] args)
    {
        TimeSpan time = TimeSpan.FromSeconds(args.Length > 0 ? double.Parse(args[0], CultureInfo.InvariantCulture) : 3);
        foreach (KeyType type in (KeyType[])[KeyType.Ed25519, KeyType.Secp256k1])
        {
            using PeerIdentity identity = PeerIdentity.Create(type);
            Measure($"{type}, signed and verified", time, () =>
            {
                if (!identity.PublicKey.Verify(Payload, identity.Sign(Payload))) throw new InvalidOperationException();
            });
        }

        using DhKeyPair ours = DhKeyPair.Create(), theirs = DhKeyPair.Create();
        Measure("handshake", time, () => Shake(ours, theirs));
        return 0;
    }

    private static void Shake(DhKeyPair ours, DhKeyPair theirs)
    {
        using XxHandshake first = new(initiator: true, ours, DhKeyPair.Create());
        using XxHandshake second = new(initiator: false, theirs, DhKeyPair.Create());
        Span<byte> message = stackalloc byte[256], payload = stackalloc byte[256];
        bool ok = first.TryWrite([], message, out int size) && second.TryRead(message[..size], payload, out _)
            && second.TryWrite(Payload, message, out size) && first.TryRead(message[..size], payload, out _)
            && first.TryWrite(Payload, message, out size) && second.TryRead(message[..size], payload, out _);
        if (!ok) throw new InvalidOperationException("The handshake failed.");
    }

    private static void Measure(string name, TimeSpan time, Action act)
    {
        for (int i = 0; i < 500; i++) act();
        using Process self = Process.GetCurrentProcess();
        TimeSpan begun = self.TotalProcessorTime, used;
        long count = 0;
        do
        {
            for (int i = 0; i < 100; i++, count++) act();
            self.Refresh();
            used = self.TotalProcessorTime - begun;
        }
        while (used < time);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{name,-32} {used.TotalMicroseconds / count,7:F1} µs"));
    }
}
