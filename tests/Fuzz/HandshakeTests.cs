using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Targets;

namespace OpSync.Fuzz;

/// <summary>In its own class because classes run in parallel and this test takes longest.</summary>
public class HandshakeTests
{
    [Fact]
    public void Noise_handshake_tampered_with_never_succeeds() => Fuzzer.Run(new NoiseHandshakeTarget());
}
