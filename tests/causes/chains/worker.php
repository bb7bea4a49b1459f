<?php
// Provokes faults in PHP libraries.
require 'vendor/autoload.php';
require 'report.php';

use Symfony\Component\PropertyAccess\PropertyAccess;
use Symfony\Component\Yaml\Yaml;

function unitPrice($order) { return $order->id / 0; }
function discountRate($order) { return $order->index / 0; }
function charge($order, int $code) { throw new DomainException("Payment $order->id was declined with code $code"); }
function import($order, string $json)
{
    try {
        $row = json_decode($json, flags: JSON_THROW_ON_ERROR);
        return [new DateTimeImmutable($row->day), Yaml::parse($row->options)];
    } catch (Exception $error) {
        throw new RuntimeException("Import of row $order->id failed", 0, $error);
    }
}

$faults = [
    'plain property' => fn ($o) => PropertyAccess::createPropertyAccessor()->getValue($o, 'address'),
    'plain argument' => fn ($o) => round($o->slug),
    'plain interval' => fn ($o) => new DateInterval("$o->id days"),
    'wrapper json' => fn ($o) => import($o, "{\"id\": $o->id"),
    'wrapper day' => fn ($o) => import($o, json_encode(['day' => "2$o->index/12/2025"])),
    'wrapper yaml' => fn ($o) => import($o, json_encode(['day' => 'now', 'options' => "a:\n\tproduct: $o->slug"])),
    'place unit-price' => 'unitPrice',
    'place discount' => 'discountRate',
    'code no-funds' => fn ($o) => charge($o, 51),
    'code card-expired' => fn ($o) => charge($o, 54),
    'word file' => fn ($o) => Yaml::parseFile("products/$o->slug.yaml"),
];
foreach ($faults as $label => $handle) {
    foreach (json_decode(getenv('ORDERS')) as $order) {
        try {
            $handle($order);
        } catch (Throwable $error) {
            echo json_encode([$label, $error::class, $error->getMessage(), formatChain($error)], JSON_UNESCAPED_SLASHES), "\n";
        }
    }
}
