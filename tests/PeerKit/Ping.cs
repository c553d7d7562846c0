using System.Security.Cryptography;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Ping;
using OpSync.Libp2p.Swarms;

namespace OpSync.PeerKit;

internal static class Ping
{
    /// <summary>Pings a connected peer once.</summary>
    /// <returns>False if the peer is not connected, does not support ping, or responds incorrectly.</returns>
    public static async Task<bool> TryAsync(Swarm swarm, PeerId peer, CancellationToken cancellationToken)
    {
        try
        {
            OpenResult open = await swarm.OpenStreamAsync(peer, [PingProtocol.ProtocolId], cancellationToken);
            if (!open.IsOpened) return false;
            await using (open.Stream)
            {
                byte[] sent = new byte[PingProtocol.Size], received = new byte[PingProtocol.Size];
                RandomNumberGenerator.Fill(sent);
                await open.Stream.WriteAsync(sent, cancellationToken);
                await open.Stream.ReadExactlyAsync(received, cancellationToken);
                return received.AsSpan().SequenceEqual(sent);
            }
        }
        catch (IOException)
        {
            return false;
        }
    }
}
