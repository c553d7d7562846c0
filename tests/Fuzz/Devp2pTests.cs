using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Targets;

namespace OpSync.Fuzz;

public class Devp2pTests
{
    [Fact]
    public void Rlpx_handshake_mutated_and_encrypted_agrees_with_the_reference_decoder() => Fuzzer.Run(new RlpxHandshakeTarget());

    [Fact]
    public void Rlpx_frames_mutated_agree_with_the_reference_decoder() => Fuzzer.Run(new RlpxFramesTarget());

    [Fact]
    public void Rlpx_hello_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new RlpxHelloTarget());

    [Fact]
    public void Eth_message_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new EthMessageTarget());

    [Fact]
    public void Eth_header_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new EthHeaderTarget());

    [Fact]
    public void Eth_body_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new EthBodyTarget());
}
