<?php
// Prints references.txt: pairs of lines with an envelope as PHP writes it with and without its retry stamps.
namespace Symfony\Component\Messenger\Stamp {
    class RedeliveryStamp { function __construct(private int $retryCount, private object $redeliveredAt) {} }
    class SentToFailureTransportStamp { private string $originalReceiverName = 'async'; }
}
namespace Symfony\Component\Messenger {
    class Envelope { function __construct(private array $stamps, private object $message) {} }
    enum State { case Open; }
    [$date, $early, $late, $number] = [new \DateTimeImmutable('2026-01-02 UTC'), new \stdClass, new \stdClass, 1.5];
    $retries = [
        Stamp\RedeliveryStamp::class => [new Stamp\RedeliveryStamp(1, $date), new Stamp\RedeliveryStamp(0, $date)],
        'Between' => [(object) ['a' => &$number, 'b' => &$number]],
        Stamp\SentToFailureTransportStamp::class => [new Stamp\SentToFailureTransportStamp],
    ];
    foreach (["it's \"r:9;\" \\ \0 ü", "\xff"] as $text) {
        $message = (object) [$text, $early, $late, $late, State::Open, State::Open, &$number, null, true];
        foreach ([$retries, ['Between' => $retries['Between']]] as $stamps) {
            $body = addslashes(serialize(new Envelope(['First' => [$early]] + $stamps, $message)));
            echo preg_match('//u', $body) ? $body : base64_encode($body), "\n";
        }
    }
}
